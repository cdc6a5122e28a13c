using System.Diagnostics;
using Graft.Consensus;

namespace Graft.Chaos;

/// <summary>
/// Repeatedly runs <c>graft exec</c> on random machines. The command writes one transaction and records it.
/// </summary>
/// <param name="machines">All machines.</param>
/// <param name="command">The command.</param>
/// <param name="random">This object's own random source.</param>
internal sealed class SecondCommands(
    IReadOnlyList<Machine> machines,
    IReadOnlyList<string> command,
    SeededRandom random
)
{
    private static readonly TimeSpan Patience = TimeSpan.FromMinutes(1);

    internal async Task RunAsync(CancellationToken stop)
    {
        while (!stop.IsCancellationRequested)
        {
            Machine machine = machines[random.Next(0, machines.Count - 1)];
            using Process typed = machine.Launch([.. Machine.Graft, "exec", "--data", "data", "--", .. command]);
            using var patience = CancellationTokenSource.CreateLinkedTokenSource(stop);
            patience.CancelAfter(Patience);
            try
            {
                await typed.WaitForExitAsync(patience.Token);
                await Task.Delay(random.Next(TimeSpan.Zero, TimeSpan.FromSeconds(4)), stop);
            }
            catch (OperationCanceledException)
            {
                typed.Kill();
            }
        }
    }
}
