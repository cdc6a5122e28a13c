namespace Graft.Cli;

/// <summary>Keeps a node from counting a download as a backup until the file is stored and verified.</summary>
internal sealed class BackupConfirmation
{
    /// <summary>The query parameter for the download.</summary>
    internal string Parameter { get; } = $"confirm={Guid.NewGuid():N}";

    /// <summary>Warns that a complete backup couldn't be confirmed.</summary>
    internal static void Warn(Invocation run) =>
        run.Inform("the backup is complete, but the node couldn't record it, so graft doctor won't count it");

    /// <summary>Confirms the backup. The backup is valid even if this fails, so a failure only warns.</summary>
    internal async Task SendAsync(Invocation run, NodeHttp http)
    {
        using var timeout = new CancellationTokenSource(run.Timeout, run.Terminal.Time);
        try
        {
            (await http.SendAsync(HttpMethod.Post, $"api/v1/backups?{Parameter}", null, timeout.Token)).Dispose();
        }
        catch (Exception failed) when (failed is FailureException or OperationCanceledException)
        {
            Warn(run);
        }
    }
}
