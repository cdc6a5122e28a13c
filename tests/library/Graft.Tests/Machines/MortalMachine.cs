using System.Text;

namespace Graft.Tests.Machines;

/// <summary>A state machine that simulates a process crash on certain commands by never completing.</summary>
/// <param name="machine">Applies the other commands.</param>
/// <param name="isLethal">Selects the commands that crash.</param>
/// <param name="end">An optional callback invoked at the crash.</param>
internal sealed class MortalMachine(TestMachine machine, Func<string, bool> isLethal, Action? end = null)
    : IStateMachine
{
    internal bool IsDead { get; private set; }

    public async ValueTask ApplyAsync(CommandBatch batch)
    {
        for (int i = 0; i < batch.Count; i++)
        {
            if (isLethal(Encoding.UTF8.GetString(batch[i].Span)))
            {
                IsDead = true;
                end?.Invoke();
                await new TaskCompletionSource().Task;
            }
        }

        await machine.ApplyAsync(batch);
    }

    public ValueTask<ReadOnlyMemory<byte>> QueryAsync(ReadOnlyMemory<byte> query, CancellationToken cancellation) =>
        machine.QueryAsync(query, cancellation);

    public ValueTask<IStateImage> CaptureAsync() => machine.CaptureAsync();

    public ValueTask RestoreAsync(Stream image) => machine.RestoreAsync(image);
}
