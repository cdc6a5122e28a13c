using System.Text.Json;

namespace Graft.Cli;

/// <summary>Lists and cancels running work. Any node serves these requests for the whole cluster.</summary>
internal static class ActivityCalls
{
    private const string Path = "/api/v1/activity";

    /// <summary>Lists the work. A failure becomes the list's <see cref="ClusterActivity.Gap"/>.</summary>
    internal static async Task<ClusterActivity> ListAsync(Invocation run, CancellationToken cancellation)
    {
        try
        {
            JsonElement list = await CallAsync(run, HttpMethod.Get, Path, cancellation);
            string missing = string.Join(", ", list.GetProperty("unreported").EnumerateArray());
            return new ClusterActivity(
                [.. list.GetProperty("activity").EnumerateArray()],
                missing.Length > 0 ? $"no list from {missing}" : ""
            );
        }
        catch (FailureException failed) when (!cancellation.IsCancellationRequested)
        {
            return new ClusterActivity([], failed.Failure.Message);
        }
    }

    /// <summary>Cancels work, and returns its entry.</summary>
    internal static Task<JsonElement> CancelAsync(Invocation run, string id, CancellationToken cancellation) =>
        CallAsync(run, HttpMethod.Delete, $"{Path}?id={Uri.EscapeDataString(id)}", cancellation);

    private static async Task<JsonElement> CallAsync(
        Invocation run,
        HttpMethod method,
        string path,
        CancellationToken cancellation
    )
    {
        using var http = new NodeHttp(
            run.ForSpecifiedDatabase(),
            [.. run.Seeds.Addresses.OrderBy(seed => run.Lines.Find(seed) is null)]
        );
        return await new JsonCall(run, run.Timeout, "graft status").SendAsync(http, method, path, null, cancellation);
    }
}
