using System.Text.Json;

namespace Graft.Cli;

/// <summary>
/// Uploads a file to <c>/db/load</c>: either a whole database, or a SQL script that is applied atomically.
/// </summary>
internal static class DatabaseUpload
{
    /// <returns>The log index of the load, or 0 if the node reports none.</returns>
    /// <exception cref="FailureException">The cluster rejected the file, or the outcome is unknown.</exception>
    internal static async Task<ulong> SendAsync(
        Invocation run,
        Connection connection,
        string path,
        string description,
        CancellationToken cancellation
    ) => (await LoadAsync(run, connection, path, description, cancellation)).Index;

    /// <returns>The log index of the load, or 0 if the node reports none, and the cluster's warning, if any.</returns>
    /// <exception cref="FailureException">The cluster rejected the file, or the outcome is unknown.</exception>
    internal static async Task<(ulong Index, string? Warning)> LoadAsync(
        Invocation run,
        Connection connection,
        string path,
        string description,
        CancellationToken cancellation
    )
    {
        using var http = new NodeHttp(run, await Backup.NodesAsync(run, connection, cancellation));
        using HttpResponseMessage response = await SendAsync(run, http, path, cancellation);
        return await ReadResultAsync(http, response, description, cancellation);
    }

    /// <summary>Runs a short script in one transaction. Unlike an upload, this takes only one log entry.</summary>
    /// <returns>The log index of the script, or 0 if the node reports none.</returns>
    /// <exception cref="FailureException">The cluster rejected the script, or the outcome is unknown.</exception>
    internal static async Task<ulong> ExecuteAsync(
        NodeHttp http,
        string sql,
        string description,
        CancellationToken cancellation
    )
    {
        using var content = new StringContent(sql);
        using HttpResponseMessage response = await http.SendAsync(
            HttpMethod.Post,
            "db/execute?transaction",
            content,
            cancellation,
            takesRefusal: true
        );
        return (await ReadResultAsync(http, response, description, cancellation)).Index;
    }

    private static async Task<(ulong Index, string? Warning)> ReadResultAsync(
        NodeHttp http,
        HttpResponseMessage response,
        string description,
        CancellationToken cancellation
    )
    {
        string body;
        try
        {
            body = await response.Content.ReadAsStringAsync(cancellation);
        }
        catch (Exception broken) when (broken is IOException or HttpRequestException)
        {
            throw new FailureException(http.Broken(broken, Outcome.Unknown));
        }

        using JsonDocument document = NodeHttp.Parse(body, Outcome.Unknown);
        string? warning = document.RootElement.TryGetProperty("warning", out JsonElement text) ? text.ToString() : null;
        return ErrorIn(document.RootElement) is { } error
            ? throw new FailureException(Refused(description, error))
            : (NodeHttp.IndexOf(response) ?? 0, warning);
    }

    /// <summary>Creates the failure for a rejected file.</summary>
    internal static Failure Refused(string description, string reason) =>
        new(FailureCode.Refused, $"the cluster rejected {description}")
        {
            Facts = [reason],
            Outcome = Outcome.NotApplied,
        };

    // A failed database load has a top-level error. For a SQL script, the error is in the result of the last statement.
    private static string? ErrorIn(JsonElement response) =>
        response.TryGetProperty("error", out JsonElement error) ? error.ToString()
        : response.TryGetProperty("results", out JsonElement results) && results.ValueKind == JsonValueKind.Array
            ? results
                .EnumerateArray()
                .Select(static result => result.TryGetProperty("error", out JsonElement own) ? own.ToString() : null)
                .FirstOrDefault(static own => own is not null)
        : null;

    // The slowest phase starts after the upload: the file is replicated through the log and verified by the other
    // nodes.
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
        Task<HttpResponseMessage> response = http.SendAsync(
            HttpMethod.Post,
            "db/load",
            content,
            cancellation,
            takesRefusal: true
        );
        using (bar)
        {
            await Task.WhenAny(response, sent.Task);
        }

        await UploadProgress.FollowAsync(
            run,
            () => UploadProgress.QueryAsync(http, cancellation),
            length,
            response,
            cancellation
        );
        return await response;
    }
}
