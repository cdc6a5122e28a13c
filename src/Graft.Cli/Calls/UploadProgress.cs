using System.Text.Json;

namespace Graft.Cli;

/// <summary>Shows a node's progress in loading an upload.</summary>
internal static class UploadProgress
{
    private static readonly TimeSpan Interval = TimeSpan.FromMilliseconds(250);

    /// <summary>
    /// Polls the node until it responds to the upload. Missing progress is not an error, because older nodes don't
    /// report it.
    /// </summary>
    /// <param name="run">The current invocation.</param>
    /// <param name="ask">
    /// Returns the number of bytes in the node's log (<see cref="QueryAsync"/>), or null if the node doesn't report it.
    /// </param>
    /// <param name="bytes">The size of the upload.</param>
    /// <param name="answer">Completes when the node responds to the upload.</param>
    /// <param name="cancellation">Canceled on Ctrl+C.</param>
    internal static async Task FollowAsync(
        Invocation run,
        Func<Task<long?>> ask,
        long bytes,
        Task answer,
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
                await Task.WhenAny(answer, Task.Delay(Interval, run.Terminal.Time, cancellation));
                if (answer.IsCompleted || cancellation.IsCancellationRequested || await ask() is not { } now)
                {
                    return;
                }

                replicated = Math.Max(replicated, now);
                bar.Report(replicated);
            }
        }

        await using (WaitNotice.Begin(run, "all nodes check it and put it in place"))
        {
            await Task.WhenAny(answer);
        }
    }

    /// <summary>Queries a node for the number of uploaded bytes that are in its log.</summary>
    internal static async Task<long?> QueryAsync(NodeHttp http, CancellationToken cancellation)
    {
        try
        {
            using HttpResponseMessage said = await http.SendAsync(HttpMethod.Get, "api/v1/load", null, cancellation);
            using JsonDocument document = JsonDocument.Parse(await said.Content.ReadAsStringAsync(cancellation));
            return document.RootElement.GetProperty("replicated").GetInt64();
        }
        catch (Exception unsaid)
            when (unsaid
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
