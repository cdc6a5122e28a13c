using System.Text;

namespace Graft.Simulation.Nodes;

/// <summary>
/// The executor of a <see cref="TestedExecutingMachine"/>. Records each execution, and adds the list machine's response
/// to the result.
/// </summary>
/// <param name="executor">The executor under test.</param>
/// <param name="list">The replica's list, in its committed state.</param>
/// <param name="executions">Receives the executions.</param>
/// <param name="report">Reports an event to the simulation.</param>
internal sealed class TestedExecutor(
    ICommandExecutor executor,
    ListMachine list,
    Dictionary<ExecutionId, ExecutedCommand> executions,
    Action<ExecutionEvent> report
) : ICommandExecutor
{
    private int _length = list.Length;
    private string _previous = list.LastCommand;

    public ICommandExecutor Unwrapped => executor;

    internal required WriteLockOracle Oracle { private get; init; }

    // On a real node, other work runs while the executor's thread wakes up.
    public async Task RunAsync(Action work)
    {
        await Task.Yield();
        await list.PauseAsync();
        await executor.RunAsync(work);
    }

    public Execution Execute(ExecutionId id, ReadOnlyMemory<byte> command, in AppliedAt at) =>
        Record(id, command, at, executor.Execute(id, Subject.CommandIn(command), at), isRefused: false);

    public Execution Refuse(ExecutionId id, ReadOnlyMemory<byte> command, string message) =>
        Record(id, command, default, executor.Refuse(id, Subject.CommandIn(command), message), isRefused: true);

    // Not recorded as a refusal, so the run fails if any node applies this execution.
    public Execution ReportBug(ExecutionId id, ReadOnlyMemory<byte> command, string message) =>
        Record(id, command, default, executor.ReportBug(id, Subject.CommandIn(command), message), isRefused: false);

    public void Stop() => executor.Stop();

    public ValueTask DisposeAsync() => executor.DisposeAsync();

    private Execution Record(
        ExecutionId id,
        ReadOnlyMemory<byte> named,
        in AppliedAt at,
        Execution execution,
        bool isRefused
    )
    {
        string name = ListMachine.NameOf(named.Span);
        byte[] command = Subject.CommandIn(named).ToArray();
        executions.Add(id, new ExecutedCommand(name, command, at, _length, _previous, execution.Result, isRefused));
        Oracle.OnExecuted(id, name, executor, execution.Result);
        (_length, _previous) = (_length + 1, name);
        if (execution.Parts is not null)
        {
            report(ExecutionEvent.PartsProduced);
        }

        byte[] own = Encoding.UTF8.GetBytes(ListMachine.Answer(_length, name));
        return execution with
        {
            Result = Subject.Join(own, execution.Result),
            BriefResult = Subject.Join(own, execution.BriefResult),
        };
    }
}
