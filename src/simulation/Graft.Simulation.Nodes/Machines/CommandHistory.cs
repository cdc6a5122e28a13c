using System.Globalization;
using System.Text;
using Graft.Consensus;

namespace Graft.Simulation.Nodes;

/// <summary>Checks the commands that nodes applied against the results that callers received.</summary>
/// <remarks>
/// The state is an append-only list, so a length describes both a state and the prefix that callers have observed.
/// Every write, linearizable read and lease read must be ordered after everything that such calls had observed when the
/// call began. Other reads have a weaker lower bound.
/// </remarks>
internal sealed class CommandHistory(WorldLoop loop)
{
    // A node extrapolates other nodes' clocks with its monotonic clock, which may run up to 1% fast.
    private static readonly TimeSpan ClockTolerance = TimeSpan.FromSeconds(10);

    private readonly List<(ulong Index, string Command, DateTimeOffset Time, ulong Seed, int Version)> _applied = [];
    private readonly List<ulong> _digests = [0];
    private readonly SortedDictionary<string, int> _positions = new(StringComparer.Ordinal);
    private readonly SortedSet<string> _rejected = new(StringComparer.Ordinal);
    private readonly SortedSet<string> _submitted = new(StringComparer.Ordinal);
    private readonly List<(long At, int Length)> _known = [(0, 0)];
    private bool _isRecovering;

    /// <summary>The number of commands that any node has applied.</summary>
    internal int Length => _applied.Count;

    /// <summary>The minimum list length that any call starting now must observe.</summary>
    internal int Floor => _known[^1].Length;

    /// <summary>The log index of the last write that any caller has observed.</summary>
    internal LogIndex LastKnown => Floor == 0 ? LogIndex.Zero : new LogIndex(_applied[Floor - 1].Index);

    /// <summary>Called with the remaining length when a recovery truncates the history.</summary>
    internal Action<int>? Truncated { get; init; }

    internal long Acknowledged { get; private set; }

    internal long Reads { get; private set; }

    /// <summary>Returns the list length that callers had observed by the given simulated time, in ticks.</summary>
    internal int FloorAt(long at)
    {
        int found = _known.BinarySearch((Math.Max(0, at), int.MaxValue));
        return _known[(found < 0 ? ~found : found + 1) - 1].Length;
    }

    internal ulong DigestOf(int length) => _digests[length];

    internal string CommandAt(int position) => _applied[position].Command;

    internal int? PositionOf(string command) => _positions.TryGetValue(command, out int place) ? place : null;

    /// <summary>Records that a command was submitted.</summary>
    internal void RecordSubmitted(string command) => _submitted.Add(command);

    /// <summary>Records and checks that a node appended a command to its list.</summary>
    /// <param name="node">The node.</param>
    /// <param name="length">The length of the node's list before the command.</param>
    /// <param name="command">The command.</param>
    /// <param name="at">The command's log position, as given to the state machine.</param>
    internal void Apply(string node, int length, string command, in AppliedAt at)
    {
        if (
            _isRecovering
            && length < _applied.Count
            && _applied[length] != (at.Index.Value, command, at.Time, at.Seed, at.Version)
        )
        {
            Forget(length);
        }

        if (length < _applied.Count)
        {
            Require(
                _applied[length] == (at.Index.Value, command, at.Time, at.Seed, at.Version),
                $"all nodes apply the same commands: {node} applies {at} {command} at position {length}, but "
                    + $"{_applied[length]} was applied there"
            );
            return;
        }

        Require(
            length == _applied.Count,
            $"no node skips a command: {node} is at position {length}, but the history has {_applied.Count} commands"
        );
        Require(
            _applied.Count == 0 || _applied[^1].Index < at.Index.Value,
            $"log indexes increase: {node} applies {at} {command} after "
                + $"{(_applied.Count == 0 ? default : _applied[^1])}"
        );
        Require(
            _applied.Count == 0 || _applied[^1].Time <= at.Time,
            $"command timestamps never decrease: {node} applies {at} {command} after "
                + $"{(_applied.Count == 0 ? default : _applied[^1])}"
        );
        Require(
            at.Time <= ProcessTime.Epoch + loop.Elapsed + loop.WallErrorMax + ClockTolerance,
            $"no command timestamp is ahead of every clock: {node} applies {at} {command} {loop.Elapsed} after the "
                + "start of the run"
        );
        Require(_submitted.Contains(command), $"only submitted commands are applied: {node} applies {command}");
        Require(
            _positions.TryAdd(command, length),
            $"a write must be applied at most once: {node} applied {command} at position {length} ({at}), but it was "
                + $"already applied at position {PositionOf(command)}"
        );
        Require(
            !_rejected.Contains(command),
            $"a rejected write must never be applied: {node} applied {command} at position {length} ({at})"
        );
        _applied.Add((at.Index.Value, command, at.Time, at.Seed, at.Version));
        unchecked
        {
            ulong digest = _digests[^1] ^ at.Index.Value;
            foreach (char letter in command)
            {
                digest = (digest ^ letter) * 1099511628211;
            }

            _digests.Add(digest);
        }
    }

    /// <summary>Records and checks that a write was acknowledged to the caller.</summary>
    /// <param name="command">The write.</param>
    /// <param name="index">The log index that the caller received.</param>
    /// <param name="response">
    /// The state machine's response, which contains the list length after the write, or null if the caller received
    /// none.
    /// </param>
    /// <param name="floor">The list length that callers had observed when the call began.</param>
    internal void Acknowledge(string command, LogIndex index, ReadOnlyMemory<byte>? response, int floor)
    {
        Require(
            _positions.TryGetValue(command, out int position),
            $"an acknowledged write was applied: {command} was acknowledged at {index}"
        );
        Require(
            _applied[position].Index == index.Value,
            $"a write is acknowledged with the correct log index: {command} is at {_applied[position].Index}, but "
                + $"the caller received {index}"
        );
        string expected = ListMachine.Answer(position + 1, command);
        string actual = response is { } received ? Encoding.UTF8.GetString(received.Span) : expected;
        Require(
            actual == expected,
            $"a caller receives the result of its own write: {command} returned '{actual}', expected '{expected}'"
        );
        Require(
            position >= floor,
            $"a write is ordered after all previously observed commands: {command} is at position {position}, but "
                + $"{floor} commands had been observed when the call began"
        );
        Acknowledged++;
        Know(position + 1);
    }

    /// <summary>
    /// Records and checks that a write was rejected, meaning that it has not taken effect and never will.
    /// </summary>
    internal void Reject(string command, string reason)
    {
        Require(
            !_positions.ContainsKey(command),
            $"a rejected write was not applied: {command} was applied at position {PositionOf(command)}, but the "
                + $"caller received: {reason}"
        );
        _rejected.Add(command);
    }

    /// <summary>Records and checks a read.</summary>
    /// <param name="description">A description of the read, for the report.</param>
    /// <param name="response">The list's length and digest, as returned by <see cref="ListMachine"/>.</param>
    /// <param name="floor">The minimum length that the read may observe.</param>
    /// <param name="isKnown">Whether later reads must observe at least as much.</param>
    /// <returns>The observed length.</returns>
    internal int Read(string description, ReadOnlyMemory<byte> response, int floor, bool isKnown)
    {
        string[] parts = Encoding.UTF8.GetString(response.Span).Split(' ');
        int length = int.Parse(parts[0], CultureInfo.InvariantCulture);
        ulong digest = ulong.Parse(parts[1], CultureInfo.InvariantCulture);
        Require(
            length <= _applied.Count && _digests[length] == digest,
            $"a read returns a state that existed: {description} saw {length} commands with digest {digest:x}"
        );
        Require(
            length >= floor,
            $"a read is not too stale: {description} saw {length} commands, expected at least {floor}"
        );
        Reads++;
        if (isKnown)
        {
            Know(length);
        }

        return length;
    }

    /// <summary>
    /// Begins recovery from a single surviving node. The survivor's log may end with entries that were replaced on the
    /// other nodes, and those entries now take effect.
    /// </summary>
    internal void BeginRecovery()
    {
        _isRecovering = true;
        _rejected.Clear();
    }

    /// <summary>Ends recovery, after the surviving node has applied its whole log.</summary>
    internal void EndRecovery(int length)
    {
        _isRecovering = false;
        Forget(length);
    }

    // Truncates the history, and forgets that callers had observed any of the removed commands.
    private void Forget(int length)
    {
        foreach ((ulong _, string command, DateTimeOffset _, ulong _, int _) in _applied.Skip(length))
        {
            _positions.Remove(command);
        }

        _applied.RemoveRange(length, _applied.Count - length);
        _digests.RemoveRange(length + 1, _digests.Count - length - 1);
        _known.RemoveAll(known => known.Length > length);
        Truncated?.Invoke(length);
    }

    /// <summary>Returns the list length after applying the entries up to an index.</summary>
    internal int LengthAt(LogIndex index) => _applied.Count(row => row.Index <= index.Value);

    internal void Require(bool holds, string rule) => loop.Require(holds, rule);

    private void Know(int length)
    {
        if (length > Floor)
        {
            _known.Add((loop.Now, length));
        }
    }
}
