using Graft.Consensus;

namespace Graft.Chaos;

/// <summary>An extra machine whose node joins the cluster and then leaves.</summary>
/// <param name="machine">The extra machine.</param>
/// <param name="commands">Runs commands against the cluster.</param>
/// <param name="findings">Collects violations.</param>
internal sealed class TransientMember(Machine machine, ClusterCommands commands, Findings findings)
{
    private static readonly TimeSpan LongestStay = TimeSpan.FromSeconds(40);

    // The exit code of a command whose outcome is unknown.
    private const int Unknown = 9;

    internal Machine Machine => machine;

    /// <summary>
    /// Starts the node, then removes it at a random time: while it joins, while it copies data, or after it has become
    /// a voter.
    /// </summary>
    internal async Task VisitAsync(Machine _, SeededRandom random, CancellationToken cancellation)
    {
        machine.Start();
        await Task.Delay(random.Next(TimeSpan.Zero, LongestStay), cancellation);
        string address = machine.Arguments[1];
        bool mayBeOut = false;
        string? error = await ClusterCommands.InsistAsync(
            async () =>
            {
                (int code, string output) = await commands.TypeAsync(cancellation, "stop", address);
                bool isUnknown = output.Contains("is not a member", StringComparison.Ordinal);
                bool isOut = code == 0 || (mayBeOut && isUnknown);
                mayBeOut |= code == Unknown;

                // On a slow disk the node may need a restart. A removed node exits, so ignore the result.
                machine.FindEnd();
                return isOut ? null : output;
            },
            cancellation
        );
        machine.KillAll();
        Directory.Delete(machine.Data, recursive: true);
        if (error is not null)
        {
            findings.Add($"{address} still couldn't leave the cluster {error}");
        }
    }
}
