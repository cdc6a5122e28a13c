using System.Text;
using Graft.Consensus;
using Graft.Simulation.Disks;
using Graft.Storage;

namespace Graft.Simulation.Nodes;

/// <summary>A state machine under test, with the responses that all of its replicas gave in one run.</summary>
/// <remarks>
/// Each replica runs alongside the simulation's own list machine, so the list's checks also apply, and each response
/// has a position. Every response to a command is compared with the first response recorded at the same position.
/// <see cref="ValidateAsync"/> checks whether that first response and the responses to queries were correct.
/// </remarks>
internal sealed class Subject(
    Func<SimulatedMachineContext, IStateMachine> machine,
    Func<SeededRandom, ReadOnlyMemory<byte>> command,
    Func<SeededRandom, ReadOnlyMemory<byte>> query
)
{
    private const byte Mark = (byte)'\n';
    private const int ShownMax = 60;

    private readonly List<(ReadOnlyMemory<byte> Command, AppliedAt At, ReadOnlyMemory<byte> Answer)> _applied = [];
    private readonly List<(int Length, ReadOnlyMemory<byte> Query, ReadOnlyMemory<byte> Answer)> _queries = [];
    private readonly SortedDictionary<int, (string Node, UInt128 Digest)> _states = [];
    private readonly HashSet<int> _earlyCommits = [];
    private readonly List<(int Length, string Node, UInt128 Digest)> _maybeAhead = [];

    /// <summary>What the replicas have applied under effects replication.</summary>
    internal EffectsHistory Effects { get; } = new();

    /// <summary>Set if the state machine may switch to effects replication.</summary>
    internal SubjectPages? Pages { get; init; }

    /// <summary>The executions of all leaders, whether or not they were applied.</summary>
    internal Dictionary<ExecutionId, ExecutedCommand> Executions { get; } = [];

    /// <summary>Commands that are executed before any fault is injected.</summary>
    internal IReadOnlyList<ReadOnlyMemory<byte>> Opening { get; init; } = [];

    /// <summary>Formats a command or query for display.</summary>
    internal Func<ReadOnlyMemory<byte>, string> ShowAsked { get; init; } = Text;

    /// <summary>
    /// Extracts the part of a query response that is determined by the state. By default, the whole response.
    /// </summary>
    internal Func<ReadOnlyMemory<byte>, ReadOnlyMemory<byte>> Essence { get; init; } = static answer => answer;

    /// <summary>Formats a response for display.</summary>
    internal Func<ReadOnlyMemory<byte>, string> ShowAnswer { get; init; } = Text;

    /// <summary>
    /// Checks a replica's state for corruption, and returns a description of the problem or null. The check has a side
    /// effect: the replica also learns of the corruption.
    /// </summary>
    internal Func<IStateMachine, ValueTask<string?>> Examine { get; init; } = static _ => default;

    /// <summary>
    /// Whether the state machine has defined behavior on disk errors: it halts, and resumes at the next start without
    /// losing any state that was reported as durable.
    /// </summary>
    internal bool BearsDiskErrors { get; init; }

    /// <summary>
    /// Whether a command is idempotent and commits its effect before the log index is committed, as <c>VACUUM</c> does.
    /// A state that is recovered from between the two commits is one command ahead of the stored index, until the
    /// command runs again.
    /// </summary>
    internal Func<ReadOnlyMemory<byte>, bool> CommitsEarly { get; init; } = static _ => false;

    /// <summary>
    /// Returns whether a state machine has discarded its state, including state that was reported as durable.
    /// </summary>
    internal Func<IStateMachine, bool> HasGivenUp { get; init; } = static _ => false;

    /// <summary>
    /// Picks a random offset in one of the machine's files at which a lost sector would be detected on read, or returns
    /// null if the file has none. If this isn't set, the simulation never corrupts the machine's files.
    /// </summary>
    internal Func<string, byte[], SeededRandom, long?>? DrawRot { get; init; }

    /// <summary>
    /// The behavior of clients that run several queries before writing, or null if there are none. The function must
    /// take all randomness from <see cref="MultiStepClient.Random"/>.
    /// </summary>
    internal Func<MultiStepClient, Task>? Converse { get; init; }

    /// <summary>
    /// Validates the results that the <see cref="Converse"/> clients received, given all commands with their responses
    /// in order, and a lookup of a command's position by name. Returns a description of the problem, or null.
    /// </summary>
    internal Func<
        IReadOnlyList<(ReadOnlyMemory<byte> Command, ReadOnlyMemory<byte> Answer)>,
        Func<string, int?>,
        string?
    >? Validate { get; init; }

    /// <summary>The nodes whose state is corrupt and has not been replaced yet.</summary>
    internal HashSet<string> CorruptNodes { get; } = new(StringComparer.Ordinal);

    /// <summary>
    /// The number of commands between periodic state comparisons, or zero for none. On-disk states are also compared at
    /// every checkpoint, start and restore.
    /// </summary>
    internal int CompareEvery { get; init; }

    /// <summary>
    /// The index that each node's on-disk replica has reported as durable. Kept across restarts.
    /// </summary>
    internal Dictionary<string, LogIndex> Promised { get; } = new(StringComparer.Ordinal);

    internal TestedMachine Make(
        CommandHistory history,
        string node,
        ListMachine list,
        SimulatedDisk disk,
        TimeProvider time,
        bool isWitness,
        Action<ExecutionEvent, string> report
    )
    {
        var folder = new DiskFolder(disk, "state");
        IStateMachine instance = machine(new SimulatedMachineContext(folder, time));
        if (Pages is not null)
        {
            return new TestedExecutingMachine(this, history, node, list, (IExecutingStateMachine)instance, report)
            {
                IsWitness = isWitness,
                Folder = folder,
                Disk = disk,
            };
        }

        return instance is IDiskStateMachine diskMachine
            ? new TestedDiskMachine(this, history, node, list, diskMachine) { IsWitness = isWitness, Disk = disk }
            : new TestedMachine(this, history, node, list, instance);
    }

    internal ReadOnlyMemory<byte> DrawCommand(SeededRandom random)
    {
        ReadOnlyMemory<byte> generated = command(random);
        return generated.Length <= MachineSimulation.CommandBytesMax
            ? generated
            : throw new InvalidOperationException(
                $"The generated command has {generated.Length} bytes, but a command in a simulated cluster must be "
                    + $"at most {MachineSimulation.CommandBytesMax} bytes. Generate shorter commands."
            );
    }

    internal ReadOnlyMemory<byte> DrawQuery(SeededRandom random) => query(random);

    /// <summary>Prefixes a command with the name that identifies it in the simulation.</summary>
    internal static ReadOnlyMemory<byte> Name(string name, ReadOnlyMemory<byte> command) =>
        (byte[])[.. Encoding.UTF8.GetBytes(name), (byte)' ', .. command.Span];

    /// <summary>Strips the simulation's name prefix from a command.</summary>
    internal static ReadOnlyMemory<byte> CommandIn(ReadOnlyMemory<byte> named) =>
        named[(named.Span.IndexOf((byte)' ') + 1)..];

    /// <summary>Concatenates the list machine's response and the tested machine's response.</summary>
    internal static ReadOnlyMemory<byte> Join(ReadOnlyMemory<byte> own, ReadOnlyMemory<byte> answer) =>
        (byte[])[.. own.Span, Mark, .. answer.Span];

    internal static (ReadOnlyMemory<byte> Own, ReadOnlyMemory<byte> Answer) Part(ReadOnlyMemory<byte> joined)
    {
        int mark = joined.Span.IndexOf(Mark);
        return mark < 0 ? (joined, default) : (joined[..mark], joined[(mark + 1)..]);
    }

    /// <summary>
    /// Records that a replica executed a command, and compares the response with the first replica's.
    /// </summary>
    internal void RecordApplied(
        CommandHistory history,
        string node,
        int position,
        ReadOnlyMemory<byte> done,
        in AppliedAt at,
        ReadOnlyMemory<byte> answer
    )
    {
        if (position == _applied.Count)
        {
            _applied.Add((done.ToArray(), at, answer.ToArray()));
        }
        else
        {
            Compare(history, $"on {node}, a command returned", _applied[position].Answer, answer, done);
        }
    }

    /// <summary>Records that a replica applied the effects of an execution.</summary>
    internal void RecordExecuted(CommandHistory history, string node, ExecutedCommand executed, in AppliedAt at)
    {
        Effects.Record(executed);
        RecordApplied(history, node, executed.Position, executed.Command, at, executed.Result);
    }

    /// <summary>Forgets everything that follows the first <c>length</c> commands, which a recovery has lost.</summary>
    internal void Forget(int length)
    {
        _applied.RemoveRange(length, _applied.Count - length);
        _queries.RemoveAll(query => query.Length > length);
        _maybeAhead.RemoveAll(state => state.Length >= length);
        _earlyCommits.RemoveWhere(position => position >= length);
        foreach (int later in _states.Keys.Where(key => key > length).ToArray())
        {
            _states.Remove(later);
        }

        Effects.Forget(length);
    }

    /// <summary>Checks a caller's response against the one recorded at the command's position.</summary>
    internal void CheckResponse(CommandHistory history, int position, ReadOnlyMemory<byte> answer) =>
        Compare(history, "a caller received", _applied[position].Answer, answer, _applied[position].Command);

    /// <summary>Records the response to a query that was served after <c>length</c> commands.</summary>
    internal void RecordQuery(int length, ReadOnlyMemory<byte> asked, ReadOnlyMemory<byte> answer) =>
        _queries.Add((length, asked, Essence(answer)));

    internal bool ComparesAt(int length) => CompareEvery > 0 && length % CompareEvery == 0;

    /// <summary>Records and compares a replica's state digest after <c>length</c> commands.</summary>
    internal void RecordDigest(CommandHistory history, string node, int length, UInt128 digest)
    {
        if (!_states.TryAdd(length, (node, digest)) && _states[length].Digest != digest)
        {
            history.Require(
                false,
                $"the same commands produce the same state: after {length} commands, {node} has digest {digest:x}, "
                    + $"which differs from {_states[length]}"
            );
        }
    }

    /// <summary>
    /// Records that a replica is about to apply a command. The replica may crash before producing a result.
    /// </summary>
    internal void RecordStart(int position, ReadOnlyMemory<byte> started)
    {
        if (CommitsEarly(started))
        {
            _earlyCommits.Add(position);
        }
    }

    /// <summary>Checks the digest of a replica that has applied no command since it was opened or restored.</summary>
    internal void RecordRecovered(CommandHistory history, string node, int length, UInt128 digest)
    {
        if (_earlyCommits.Contains(length))
        {
            // Two states are valid here. ValidateAsync computes both.
            _maybeAhead.Add((length, node, digest));
        }
        else
        {
            RecordDigest(history, node, length, digest);
        }
    }

    /// <summary>Replays all commands in order on a fresh machine, one at a time, and compares the results.</summary>
    internal async Task ValidateAsync(CommandHistory history, TimeProvider time)
    {
        string? verdict = Validate?.Invoke(
            _applied.ConvertAll(static row => (row.Command, row.Answer)),
            history.PositionOf
        );
        history.Require(verdict is null, verdict ?? "");
        await ReplayAsync(history, time);
    }

    /// <summary>
    /// The part of <see cref="ValidateAsync"/> that also holds after a recovery. The fresh machine has no executor, so
    /// it also checks that both replication modes give the same results. A second fresh machine checks that each
    /// command reproduces its logged effects.
    /// </summary>
    internal async Task ReplayAsync(CommandHistory history, TimeProvider time)
    {
        AppliedAt[] times = [.. _applied.Select(static row => row.At)];
        string? miss = Pages is null ? null : await ReexecuteAsync(time, times);
        IStateMachine model = machine(new SimulatedMachineContext(new MemoryDisk(), time));
        await using var end = new MachineEnd(model);
        var diskMachine = model as IDiskStateMachine;
        if (diskMachine is not null)
        {
            await diskMachine.OpenAsync(new MachineContext(new ClusterId(1), new NodeId(1), GraftNode.DefaultGroup));
        }

        ILookup<int, (int Length, ReadOnlyMemory<byte> Query, ReadOnlyMemory<byte> Answer)> queriesByLength =
            _queries.ToLookup(static each => each.Length);
        HashSet<int> needed = [.. _states.Keys, .. _maybeAhead.SelectMany(static s => (int[])[s.Length, s.Length + 1])];
        var modelDigests = new Dictionary<int, UInt128>();
        for (int length = 0; length <= _applied.Count; length++)
        {
            if (length > 0 && ReferenceAt(length - 1) is { } done)
            {
                (ReadOnlyMemory<byte> _, AppliedAt at, ReadOnlyMemory<byte> answer) = _applied[length - 1];
                var batch = new CommandBatch();
                batch.Add(done, times[length - 1]);
                await model.ApplyAsync(batch);
                if (diskMachine is not null)
                {
                    await diskMachine.CommitAsync(
                        new StateCommit(new EntryId(new Term(1), at.Index), [], ReplacesRows: false)
                    );
                }

                answer = Pages?.ReferenceResult(answer) ?? answer;
                Compare(history, $"command {length} returned", batch.AnswerAt(0), answer, done);
            }

            foreach ((int _, ReadOnlyMemory<byte> request, ReadOnlyMemory<byte> answer) in queriesByLength[length])
            {
                ReadOnlyMemory<byte> expected = Essence(await model.QueryAsync(request, CancellationToken.None));
                Compare(history, $"after command {length}, a query returned", expected, answer, request);
            }

            if (Effects.ContentsAfter(length) is { } contents)
            {
                history.Require(
                    contents == await Pages!.ContentsOf(model),
                    $"both replication modes produce the same rows: they differ after {length} commands"
                );
            }

            if (needed.Contains(length) && model is IDigest digests)
            {
                using IStateDigest? digest = await digests.BeginDigestAsync();
                modelDigests[length] = await digest!.ComputeAsync(CancellationToken.None);
                RecordDigest(history, "a fresh machine", length, modelDigests[length]);
            }
        }

        foreach ((int length, string node, UInt128 digest) in _maybeAhead)
        {
            history.Require(
                digest == modelDigests[length]
                    || (modelDigests.TryGetValue(length + 1, out UInt128 next) && digest == next),
                "a recovered state matches the state before or after the next command: "
                    + $"{node} has digest {digest:x} after {length} commands"
            );
        }

        history.Require(miss is null, miss ?? "");
    }

    // Applies the log to a fresh replica that also executes each command, on a disk without faults. Returns the first
    // difference, and fills in each command's reference time.
    private async Task<string?> ReexecuteAsync(TimeProvider time, AppliedAt[] times)
    {
        (IExecutingStateMachine replica, Func<string?> findMiss) = Pages!.OpenAudited(new(new MemoryDisk(), time));
        await using var end = new MachineEnd(replica);
        await replica.OpenAsync(new MachineContext(new ClusterId(1), new NodeId(1), GraftNode.DefaultGroup));
        for (int position = 0; position < _applied.Count; position++)
        {
            (ReadOnlyMemory<byte> done, AppliedAt at, ReadOnlyMemory<byte> answer) = _applied[position];
            if (Effects.LoggedAt(position) is { } logged)
            {
                times[position] = Pages.ReferenceTime(replica, at);
                for (int i = 0; i < logged.Parts.Count; i++)
                {
                    await replica.StagePartAsync(i, logged.Parts[i]);
                }

                await replica.ApplyEffectsAsync(logged.Final);
            }
            else
            {
                var batch = new CommandBatch();
                batch.Add(done, at);
                await replica.ApplyAsync(batch);
            }

            await replica.CommitAsync(new StateCommit(new EntryId(new Term(1), at.Index), [], ReplacesRows: false));
            if (findMiss() is { } miss)
            {
                return $"{miss} (request: '{ShowAsked(done)}', result: '{ShowAnswer(answer)}')";
            }
        }

        return null;
    }

    private ReadOnlyMemory<byte>? ReferenceAt(int position)
    {
        if (Effects.ExecutedAt(position) is not { } executed)
        {
            return _applied[position].Command;
        }

        return executed.IsRefused ? null : Pages!.Reference(executed.Command);
    }

    private void Compare(
        CommandHistory history,
        string description,
        ReadOnlyMemory<byte> expected,
        ReadOnlyMemory<byte> actual,
        ReadOnlyMemory<byte> request
    )
    {
        if (!expected.Span.SequenceEqual(actual.Span))
        {
            history.Require(
                false,
                $"the same commands produce the same results: {description} '{ShowAnswer(actual)}', but another "
                    + $"instance returned '{ShowAnswer(expected)}' (request: '{ShowAsked(request)}')"
            );
        }
    }

    private static string Text(ReadOnlyMemory<byte> bytes) =>
        Encoding.UTF8.GetString(bytes.Span[..Math.Min(ShownMax, bytes.Length)])
        + (bytes.Length > ShownMax ? "..." : "");
}
