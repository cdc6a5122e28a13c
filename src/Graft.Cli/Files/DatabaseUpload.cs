using System.Globalization;
using System.Text.Json;

namespace Graft.Cli;

/// <summary>
/// Uploads a file to <c>/db/load</c>: either a whole database, or a SQL script that is applied atomically.
/// </summary>
internal static class DatabaseUpload
{
    /// <returns>The log index of the load, or 0 if the node doesn't report it.</returns>
    /// <exception cref="FailureException">The cluster rejected the file, or the outcome is unknown.</exception>
    internal static async Task<ulong> SendAsync(
        Invocation run,
        Connection connection,
        string path,
        string what,
        CancellationToken cancellation
    )
    {
        using var http = new NodeHttp(run, await Backup.NodesAsync(run, connection, cancellation));
        using HttpResponseMessage answer = await SendAsync(run, http, path, cancellation);
        string said;
        try
        {
            said = await answer.Content.ReadAsStringAsync(cancellation);
        }
        catch (Exception broken) when (broken is IOException or HttpRequestException)
        {
            throw new FailureException(http.Broken(broken, Outcome.Unknown));
        }

        using JsonDocument document = JsonDocument.Parse(said);
        return ErrorIn(document.RootElement) is { } error ? throw new FailureException(Refused(what, error))
            : answer.Headers.TryGetValues("X-Graft-Index", out IEnumerable<string>? values)
                ? ulong.Parse(values.First(), CultureInfo.InvariantCulture)
            : 0;
    }

    /// <summary>Creates the failure for a rejected file.</summary>
    internal static Failure Refused(string what, string why) =>
        new(FailureCode.Refused, $"the cluster refused {what}") { Facts = [why], Outcome = Outcome.NotApplied };

    // A database load has a top-level error. A SQL script has the error in the result of its last statement.
    private static string? ErrorIn(JsonElement answer) =>
        answer.TryGetProperty("error", out JsonElement error) ? error.ToString()
        : answer.TryGetProperty("results", out JsonElement results) && results.ValueKind == JsonValueKind.Array
            ? results
                .EnumerateArray()
                .Select(static result => result.TryGetProperty("error", out JsonElement own) ? own.ToString() : null)
                .FirstOrDefault(static own => own is not null)
        : null;

    // The slowest part starts after the upload: the log replicates the file to the other nodes, which verify it.
    private static async Task<HttpResponseMessage> SendAsync(
        Invocation run,
        NodeHttp http,
        string path,
        CancellationToken cancellation
    )
    {
        var sent = new TaskCompletionSource(TaskCreationOptions.RunContinuationsAsynchronously);
        FileStream file = File.OpenRead(path);
        long length = file.Length;
        TransferBar bar = TransferBar.OfBytes(run, "uploading", length);
        using var content = new UploadContent(file, bytes =>
        {
            bar.Report(bytes);
            if (bytes == length)
            {
                sent.TrySetResult();
            }
        });
        Task<HttpResponseMessage> answer = http.SendAsync(
            HttpMethod.Post,
            "db/load",
            content,
            cancellation,
            takesRefusal: true
        );
        using (bar)
        {
            await Task.WhenAny(answer, sent.Task);
        }

        await UploadProgress.FollowAsync(
            run,
            () => UploadProgress.QueryAsync(http, cancellation),
            length,
            answer,
            cancellation
        );
        return await answer;
    }
}
