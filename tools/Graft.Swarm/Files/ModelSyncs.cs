using Graft.Run.Files;
using Graft.Run.Supervisor;

namespace Graft.Swarm;

/// <summary>
/// Connects the supervisor's <see cref="HeldSyncs"/> to the real barrier, and counts every sync that returns
/// successfully as an acknowledgment.
/// </summary>
internal sealed class ModelSyncs
{
    private readonly IFileBarrier _barrier;
    private readonly DirectoryHistory _history;
    private readonly HeldSyncs _held;
    private readonly List<(ulong Number, Task<string?> Outcome)> _waiting = [];
    private ulong _lastNumber;

    internal ModelSyncs(IFileBarrier barrier, DirectoryHistory history, TimeProvider time)
    {
        (_barrier, _history) = (barrier, history);
        _held = new HeldSyncs(SendBarrier, Respond, time);
    }

    internal bool IsWaiting => _waiting.Count > 0;

    /// <summary>The number of syncs that have returned successfully.</summary>
    internal long Confirmed { get; private set; }

    /// <summary>Holds a sync that began in a state of the directories.</summary>
    internal void Begin(int state) =>
        _held.Hold(new Notification { Id = (ulong)state, Number = (int)SystemCall.Flush });

    /// <summary>Delivers the decisions of the completed barriers, and returns whether there were any.</summary>
    internal bool Decide(bool hasFaults)
    {
        List<(ulong Number, Task<string?> Outcome)> decided = _waiting.FindAll(static each => each.Outcome.IsCompleted);
        _waiting.RemoveAll(decided.Contains);
        foreach ((ulong number, Task<string?> outcome) in decided)
        {
#pragma warning disable VSTHRD002 // The task has completed.
            string? failure = outcome.Result;
#pragma warning restore VSTHRD002
            ModelCheck.True(failure is null || hasFaults, $"a sync must not fail without a fault: {failure}");
            _held.Decide(number, failure is null);
        }

        return decided.Count > 0;
    }

    private ulong SendBarrier()
    {
        _waiting.Add((++_lastNumber, _barrier.WaitAsync(CancellationToken.None).AsTask()));
        return _lastNumber;
    }

    private void Respond(ulong state, bool isSuccess)
    {
        if (isSuccess)
        {
            Confirmed++;
            _history.Acknowledge((int)state);
        }
    }
}
