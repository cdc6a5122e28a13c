using System.Globalization;
using System.Text;
using Graft.Consensus;

namespace Graft.Simulation.Nodes;

/// <summary>Checks the commands that nodes applied against the results that callers received.</summary>
/// <remarks>
/// The state is an append-only list, so both a state and a caller's knowledge are just a length. Every read and write
/// must be ordered after everything that was known when it began.
/// </remarks>
internal sealed class CommandHistory(WorldLoop loop)
{
    // A node extrapolates other nodes' clocks with its monotonic clock, which may run up to 1% fast.
    private static readonly TimeSpan ClockTolerance = TimeSpan.FromSeconds(10);

    private readonly List<(ulong Index, string Command, DateTimeOffset Time, ulong Seed)> _applied = [];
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

    internal long Acknowledged { get; private set; }

    internal long Reads { get; private set; }

    /// <summary>Returns the list length that was known at the given time.</summary>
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

    /// <summary>Records and checks that a node applied a command as the next in its list.</summary>
    /// <param name="node">The node.</param>
    /// <param name="length">The length of its list before the command.</param>
    /// <param name="command">The command.</param>
    /// <param name="at">The command's log position, as given to the state machine.</param>
    internal void Apply(string node, int length, string command, in AppliedAt at)
    {
        if (_isRecovering && length < _applied.Count && _applied[length] != (at.Index.Value, command, at.Time, at.Seed))
        {
            Forget(length);
        }

        if (length < _applied.Count)
        {
            Require(
                _applied[length] == (at.Index.Value, command, at.Time, at.Seed),
                $"all nodes apply the same: {node} has {at} {command} at {length}, and {_applied[length]} was applied there"
            );
            return;
        }

        Require(
            length == _applied.Count,
            $"no node leaves a command out: {node} is at {length}, the world at {_applied.Count}"
        );
        Require(
            _applied.Count == 0 || _applied[^1].Index < at.Index.Value,
            $"indexes grow: {node} applies {at} {command} behind {(_applied.Count == 0 ? default : _applied[^1])}"
        );
        Require(
            _applied.Count == 0 || _applied[^1].Time <= at.Time,
            $"time never goes back: {node} applies {at} {command} behind {(_applied.Count == 0 ? default : _applied[^1])}"
        );
        Require(
            at.Time <= ProcessTime.Epoch + loop.Elapsed + loop.WallErrorMax + ClockTolerance,
            $"no time is later than every clock: {node} applies {at} {command} {loop.Elapsed} after the beginning"
        );
        Require(_submitted.Contains(command), $"only what somebody asked for is applied: {node} applies {command}");
        Require(
            _positions.TryAdd(command, length),
            $"a write takes effect once: {node} applies {command} at {length} ({at}), and it was applied at {PositionOf(command)}"
        );
        Require(
            !_rejected.Contains(command),
            $"what was rejected never takes effect: {node} applies {command} at {length} ({at})"
        );
        _applied.Add((at.Index.Value, command, at.Time, at.Seed));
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

    /// <summary>Records and checks that a write was acknowledged to its caller.</summary>
    /// <param name="command">The write.</param>
    /// <param name="index">The log index that the caller received.</param>
    /// <param name="answer">
    /// The state machine's response, which contains the list length after the write, or null if the caller received
    /// none.
    /// </param>
    /// <param name="floor">The known length when the call began.</param>
    internal void Acknowledge(string command, LogIndex index, ReadOnlyMemory<byte>? answer, int floor)
    {
        Require(
            _positions.TryGetValue(command, out int place),
            $"what is acknowledged was applied: {command} at {index}"
        );
        Require(
            _applied[place].Index == index.Value,
            $"a write is where its caller was told: {command} is at {_applied[place].Index}, and was said to be at {index}"
        );
        string expected = ListMachine.Answer(place + 1, command);
        string came = answer is { } told ? Encoding.UTF8.GetString(told.Span) : expected;
        Require(
            came == expected,
            $"a write is answered by its own application: {command} got '{came}', and '{expected}' was answered"
        );
        Require(
            place >= floor,
            $"a write comes behind all that was known when it began: {command} is at {place}, and {floor} commands were known"
        );
        Acknowledged++;
        Know(place + 1);
    }

    /// <summary>
    /// Records and checks that a write was rejected, meaning that it has not taken effect and never will.
    /// </summary>
    internal void Reject(string command, string why)
    {
        Require(
            !_positions.ContainsKey(command),
            $"what was rejected hasn't taken effect: {command} was applied at {PositionOf(command)}, and its caller was told: {why}"
        );
        _rejected.Add(command);
    }

    /// <summary>Records and checks a read.</summary>
    /// <param name="what">A description of the read, for the report.</param>
    /// <param name="answer">The list's length and digest, as returned by <see cref="ListMachine"/>.</param>
    /// <param name="floor">The minimum length that the read may observe.</param>
    /// <param name="isKnown">Whether later reads must observe at least as much.</param>
    /// <returns>The observed length.</returns>
    internal int Read(string what, ReadOnlyMemory<byte> answer, int floor, bool isKnown)
    {
        string[] parts = Encoding.UTF8.GetString(answer.Span).Split(' ');
        int length = int.Parse(parts[0], CultureInfo.InvariantCulture);
        ulong digest = ulong.Parse(parts[1], CultureInfo.InvariantCulture);
        Require(
            length <= _applied.Count && _digests[length] == digest,
            $"a read sees what was applied: {what} saw {length} commands with digest {digest:x}"
        );
        Require(length >= floor, $"a read sees all that it has to: {what} saw {length} commands, and {floor} were due");
        Reads++;
        if (isKnown)
        {
            Know(length);
        }

        return length;
    }

    /// <summary>
    /// Begins recovery from a single surviving node. Its log may end with entries that were replaced on the other
    /// nodes, and those now take effect.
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

    // Truncates the history, including what callers had observed of the removed part.
    private void Forget(int length)
    {
        foreach ((ulong _, string command, DateTimeOffset _, ulong _) in _applied.Skip(length))
        {
            _positions.Remove(command);
        }

        _applied.RemoveRange(length, _applied.Count - length);
        _digests.RemoveRange(length + 1, _digests.Count - length - 1);
        _known.RemoveAll(known => known.Length > length);
    }

    /// <summary>Returns the list length after applying the entries up to an index.</summary>
    internal int LengthAt(LogIndex index) => _applied.Count(row => row.Index <= index.Value);

    internal void Require(bool holds, string rule)
    {
        if (!holds)
        {
            loop.Fail($"not so: {rule}");
        }
    }

    private void Know(int length)
    {
        if (length > Floor)
        {
            _known.Add((loop.Now, length));
        }
    }
}
