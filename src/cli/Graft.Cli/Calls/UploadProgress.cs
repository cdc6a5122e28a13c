using System.Text.Json;

namespace Graft.Cli;

/// <summary>Shows a node's progress in loading an upload.</summary>
internal static class UploadProgress
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);

    /// <summary>
    /// Polls the node for progress until the upload request completes. Missing progress is not an error.
    /// </summary>
    /// <param name="run">The current invocation.</param>
    /// <param name="queryProgress">
    /// Returns the number of uploaded bytes in the node's log (<see cref="QueryAsync"/>), or null if the node doesn't
    /// report progress.
    /// </param>
    /// <param name="bytes">The size of the upload.</param>
    /// <param name="response">Completes when the node responds to the upload.</param>
    /// <param name="cancellation">Canceled on Ctrl+C.</param>
    internal static async Task FollowAsync(
        Invocation run,
        Func<Task<long?>> queryProgress,
        long bytes,
        Task response,
        CancellationToken cancellation
    )
    {
        if (run.IsQuiet || run.IsJson)
        {
            return;
        }

        long replicated = 0;
        using (TransferBar bar = TransferBar.OfBytes(run, "replicating", bytes))
        {
            while (replicated < bytes)
            {
                await Task.WhenAny(response, Task.Delay(Interval, run.Terminal.Time, cancellation));
                if (
                    response.IsCompleted
                    || cancellation.IsCancellationRequested
                    || await queryProgress() is not { } now
                )
                {
                    return;
                }

                replicated = Math.Max(replicated, now);
                bar.Report(replicated);
            }
        }

        await using (WaitNotice.Begin(run, "waiting for all nodes to verify and apply the upload"))
        {
            await Task.WhenAny(response);
        }
    }

    /// <summary>Queries how many bytes of the upload have reached the node's log.</summary>
    internal static async Task<long?> QueryAsync(NodeHttp http, CancellationToken cancellation)
    {
        try
        {
            using HttpResponseMessage response = await http.SendAsync(
                HttpMethod.Get,
                "api/v1/load",
                null,
                cancellation
            );
            using JsonDocument document = JsonDocument.Parse(await response.Content.ReadAsStringAsync(cancellation));
            return document.RootElement.GetProperty("replicated").GetInt64();
        }
        catch (Exception exception)
            when (exception
                    is FailureException
                        or HttpRequestException
                        or IOException
                        or JsonException
                        or KeyNotFoundException
                        or OperationCanceledException
            )
        {
            return null;
        }
    }
}
