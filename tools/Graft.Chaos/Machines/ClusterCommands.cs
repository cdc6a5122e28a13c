using System.Diagnostics;

namespace Graft.Chaos;

/// <summary>Runs operator commands. They can fail while other faults are active, so they are retried.</summary>
/// <param name="machines">The machines. Commands run on the first one.</param>
/// <param name="nodes">The node addresses.</param>
internal sealed class ClusterCommands(IReadOnlyList<Machine> machines, IReadOnlyList<string> nodes)
{
    private static readonly TimeSpan RetryTimeout = TimeSpan.FromMinutes(6);

    /// <summary>Runs a graft command.</summary>
    internal Task<(int Code, string Said)> TypeAsync(CancellationToken cancellation, params string[] words) =>
        machines[0].TypeAsync([.. words, "-c", string.Join(',', nodes), "--timeout", "20s"], cancellation);

    /// <summary>Waits until all voters are up, as an operator does before stopping the next machine.</summary>
    /// <returns>An error message on timeout; otherwise null.</returns>
    internal Task<string?> WaitUntilUpAsync(CancellationToken cancellation) =>
        InsistAsync(
            async () =>
            {
                (int code, string output) = await TypeAsync(cancellation, "status", "--check");
                return code == 0 ? null : output;
            },
            cancellation
        );

    /// <summary>Bootstraps a cluster from nodes that were started without one.</summary>
    /// <returns>An error message on timeout; otherwise null.</returns>
    internal Task<string?> FoundAsync(CancellationToken cancellation) =>
        InsistAsync(
            async () =>
            {
                (int code, string output) = await TypeAsync(cancellation, "bootstrap");
                return code == 0 ? null : output;
            },
            cancellation
        );

    /// <summary>Waits until all machines are voters, because earlier faults would have no cluster to disrupt.</summary>
    /// <returns>An error message on timeout; otherwise null.</returns>
    internal Task<string?> WaitUntilCompleteAsync(CancellationToken cancellation) =>
        InsistAsync(
            async () =>
            {
                (int code, string output) = await TypeAsync(cancellation, "status", "--check");
                return code == 0 && output.Contains($"{nodes.Count}/{nodes.Count} voters", StringComparison.Ordinal)
                    ? null
                    : output;
            },
            cancellation
        );

    /// <summary>Switches the cluster to effects replication.</summary>
    /// <returns>An error message on timeout; otherwise null.</returns>
    internal Task<string?> SwitchToEffectsAsync(CancellationToken cancellation) =>
        InsistAsync(
            async () =>
            {
                (int code, string output) = await TypeAsync(
                    cancellation,
                    "configuration",
                    "set",
                    "replication=effects",
                    "--yes"
                );
                return code == 0 ? null : output;
            },
            cancellation
        );

    /// <summary>Turns row changes on.</summary>
    /// <returns>An error message on timeout; otherwise null.</returns>
    internal Task<string?> EnableChangesAsync(CancellationToken cancellation) =>
        InsistAsync(
            async () =>
            {
                (int code, string output) = await TypeAsync(cancellation, "configuration", "set", "changes=24h,32MiB");
                return code == 0 ? null : output;
            },
            cancellation
        );

    /// <summary>Waits until the cluster reports a replication mode.</summary>
    /// <returns>An error message on timeout; otherwise null.</returns>
    internal Task<string?> WaitForReplicationAsync(string mode, CancellationToken cancellation) =>
        InsistAsync(
            async () =>
            {
                (int _, string output) = await TypeAsync(cancellation, "status", "--json");
                return output
                    .Replace(" ", "", StringComparison.Ordinal)
                    .Contains($"\"replication\":\"{mode}\"", StringComparison.Ordinal)
                    ? null
                    : output;
            },
            cancellation
        );

    /// <summary>Retries an action until it succeeds or times out.</summary>
    /// <param name="attempt">The action. Returns null on success, otherwise an error message.</param>
    /// <param name="cancellation">Cancels the run.</param>
    /// <returns>The last error message; null on success.</returns>
    internal static async Task<string?> InsistAsync(Func<Task<string?>> attempt, CancellationToken cancellation)
    {
        long start = Stopwatch.GetTimestamp();
        while (await attempt() is { } wrong)
        {
            if (Stopwatch.GetElapsedTime(start) > RetryTimeout)
            {
                return $"after {RetryTimeout.TotalMinutes} minutes: {wrong.Trim()}";
            }

            await Task.Delay(TimeSpan.FromMilliseconds(500), cancellation);
        }

        return null;
    }
}
