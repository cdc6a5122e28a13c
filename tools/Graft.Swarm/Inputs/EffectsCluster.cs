using Graft.Consensus;
using Graft.Simulation.Nodes;

namespace Graft.Swarm;

/// <summary>
/// Three nodes that replicate effects. The first node is the leader, and the others apply its effects in batches. After
/// the third node has crashed or installed a snapshot, it becomes the leader. A fourth database executes each
/// logged command again, as an undo does.
/// </summary>
internal sealed class EffectsCluster : IDisposable
{
    // Small, so that many effects have parts.
    private const int PartBytesMax = 16 << 10;

    private readonly List<LoggedEffects> _batch = [];
    private readonly ReexecutionAudit _audit = new();
    private readonly InputMachine _audited;
    private InputMachine _second;
    private InputMachine _third;
    private ICommandExecutor? _executor;
    private ExecutionId _last = new(Term: 1, Number: 0);

    internal EffectsCluster(StoppedClock clock)
    {
        (First, _second, _third) = (Create(clock), Create(clock), Create(clock));
        _audited = new InputMachine(clock, observer: _audit);
        Write(SqliteSubject.Switch(onlyIfNew: true), 0);
        CatchUp(new InputStep(default, []));
    }

    /// <summary>The node that has committed every input.</summary>
    internal InputMachine First { get; private set; }

    /// <summary>The number of inputs that the other nodes have not applied yet.</summary>
    internal int Pending => _batch.Count;

    public void Dispose()
    {
        CloseExecutor();
        First.Dispose();
        _second.Dispose();
        _third.Dispose();
        _audited.Dispose();
    }

    /// <summary>Applies and commits a command on the first node, and returns the result.</summary>
    internal ReadOnlyMemory<byte> Write(ReadOnlyMemory<byte> command, ulong number)
    {
        ICommandExecutor executor = _executor ??= First.OpenExecutor(PartBytesMax);
        _last = _last with { Number = _last.Number + 1 };
        var at = new AppliedAt(new LogIndex(number), InputMachine.TimeOf(number), InputMachine.SeedOf(number));
        Execution execution = default;
        List<byte[]> parts = [];
        Finished.Call(
            new ValueTask(
                executor.RunAsync(() =>
                {
                    execution = executor.Execute(_last, command, at);
                    ReadAll(execution.Parts, parts);
                })
            )
        );
        if (execution.EndsExecutor)
        {
            CloseExecutor();
        }

        ReadOnlyMemory<byte> logged = execution.OmitsCommand ? default : command;
        _batch.Add(
            new LoggedEffects(new AppliedEffects(_last, at, execution.Effects, execution.Result, logged), parts)
        );
        First.ApplyEffects([_batch[^1]]);
        First.Commit(number);
        _audited.ApplyEffects([_batch[^1]]);
        _audited.Commit(number);
        return _audit.Miss is { } miss ? throw new InputFault(miss) : execution.Result;
    }

    /// <summary>Brings the other nodes up to date, with the step's restart or snapshot, and compares them.</summary>
    /// <exception cref="InputFault">The nodes differ.</exception>
    internal void CatchUp(InputStep step)
    {
        ulong last = _batch[^1].Final.At.Index.Value;
        byte[] image = First.Image();
        _second.ApplyEffects(_batch);
        _second.Commit(last);
        if (step.Installs)
        {
            _third.Install(image, last);
        }
        else
        {
            if (step.Restarts)
            {
                _third.ApplyEffects(_batch);
                _third.Restart();
            }

            _third.ApplyEffects(_batch);
            _third.Commit(last);
        }

        _batch.Clear();
        if (!image.AsSpan().SequenceEqual(_second.Image()) || !image.AsSpan().SequenceEqual(_third.Image()))
        {
            throw new InputFault($"the nodes have different pages after input {last}");
        }

        if (step.Installs || step.Restarts)
        {
            CloseExecutor();
            (First, _second, _third) = (_third, First, _second);
            _last = new ExecutionId(_last.Term + 1, Number: 0);
        }
    }

    // The journal is small, so that it is folded often.
    private static InputMachine Create(StoppedClock clock) => new(clock, journalBytesMax: 100_000);

    private static void ReadAll(IEffectsParts? source, List<byte[]> parts)
    {
        byte[] buffer = source is null ? [] : new byte[PartBytesMax];
        while (source?.Read(buffer) is > 0 and var length)
        {
            parts.Add(buffer[..length]);
        }
    }

    private void CloseExecutor()
    {
        if (_executor is not null)
        {
            Finished.Call(_executor.DisposeAsync());
            _executor = null;
        }
    }
}
