using System.Runtime.InteropServices;
using System.Text;
using Graft.Consensus;
using Graft.Network;

namespace Graft;

/// <summary>
/// Records the results that a group's state machine computes in this process (docs/internals/node.md, C6).
/// Thread-safe.
/// </summary>
internal sealed class ResultChecksums
{
    private readonly Lock _gate = new();
    private readonly ResultHistory _history = new();
    private readonly uint _machine;
    private int _skipCount = -1;

    private ResultChecksums(IStateMachine machine) =>
        _machine = Crc32C.Continue(
            Crc32C.Of(Encoding.UTF8.GetBytes($"{machine.GetType()} {MachineVersion.Of(machine)}")),
            (machine as IContractSource)?.Contract?.Encoded
        );

    /// <inheritdoc cref="ResultHistory.Last"/>
    internal LogIndex Last
    {
        get
        {
            lock (_gate)
            {
                return _history.Last;
            }
        }
    }

    /// <summary>Returns the checksums for a state machine, or null if its results can't be compared.</summary>
    /// <remarks>
    /// Under effects replication, only the leader computes results. Graft's repairable stores verify their pages
    /// instead. The assemblies don't identify the code of an external process.
    /// </remarks>
    internal static ResultChecksums? For(IStateMachine machine) =>
        machine is IExecutingStateMachine or IRepairableStateMachine or IMachineStart or NoStateMachine
            ? null
            : new ResultChecksums(machine);

    /// <summary>Adds the outcomes of consecutive entries.</summary>
    /// <param name="outcomes">The outcomes.</param>
    /// <param name="skips">The entries that the state omits. States that omit different ones aren't compared.</param>
    internal void Add(List<EntryOutcome> outcomes, SkippedEntrySet skips)
    {
        lock (_gate)
        {
            if (skips.Entries.Count != _skipCount)
            {
                byte[] encoded = new byte[skips.Size];
                skips.Write(encoded);
                (_history.Scope, _skipCount) = (Crc32C.Continue(_machine, encoded), skips.Entries.Count);
            }

            foreach (ref readonly EntryOutcome outcome in CollectionsMarshal.AsSpan(outcomes))
            {
                // A duplicate gets a cached result, which another release may have computed.
                LogIndex entry = outcome.Entry.Index;
                _history.Add(entry, outcome.Index == entry ? outcome.Answer.Span : default);
            }
        }
    }

    /// <inheritdoc cref="ResultHistory.FindDifference"/>
    internal (LogIndex First, LogIndex Last)? FindDifference(ResultHistory other)
    {
        lock (_gate)
        {
            return _history.FindDifference(other);
        }
    }

    internal void Write(ref WireWriter writer)
    {
        lock (_gate)
        {
            _history.Write(ref writer);
        }
    }
}
