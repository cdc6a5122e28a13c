using Graft.Consensus;

namespace Graft.Storage;

/// <summary>
/// <content>Pins retain the entries that follow a snapshot while the snapshot is being sent to a follower.</content>
/// </summary>
public sealed partial class WriteAheadLog
{
    // Separate from the log's main lock, which is held during the disk I/O that starts a segment and would stall a
    // group's actor.
    private readonly Lock _pinGate = new();
    private readonly List<LogPin> _pins = [];

    /// <summary>Retains the entries above <paramref name="above"/> until the pin is disposed. Thread-safe.</summary>
    /// <remarks>
    /// Hold a pin while a snapshot that ends at that entry is being transferred. Otherwise, on a busy log, the follower
    /// could find the following entries compacted and need one snapshot after another. A pin does not prevent a
    /// compaction that <see cref="CompactableTo"/> has already allowed.
    /// </remarks>
    /// <param name="group">The group.</param>
    /// <param name="above">The snapshot's last index.</param>
    public LogPin Pin(GroupId group, LogIndex above)
    {
        var pin = new LogPin(this, group, above);
        lock (_pinGate)
        {
            _pins.Add(pin);
        }

        return pin;
    }

    /// <summary>
    /// Returns how far a group's log may be compacted: <paramref name="wanted"/>, or less if a pin prevents that.
    /// Thread-safe.
    /// </summary>
    public LogIndex CompactableTo(GroupId group, LogIndex wanted)
    {
        lock (_pinGate)
        {
            foreach (LogPin pin in _pins)
            {
                if (pin.Group == group)
                {
                    wanted = LogIndex.Min(wanted, pin.Above);
                }
            }

            return wanted;
        }
    }

    internal void Unpin(LogPin pin)
    {
        lock (_pinGate)
        {
            _pins.Remove(pin);
        }
    }
}
