using Graft.Network;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>Downloads the users and tokens for <c>graft backup --all</c>, and reports why they are missing.</summary>
/// <param name="isEncrypted">Whether the backup is encrypted. A plaintext backup never contains accounts.</param>
/// <param name="isStale">Whether to accept a node's local state.</param>
internal sealed class AccountBackup(bool isEncrypted, bool isStale)
{
    private string? _whyOmitted;
    private bool _hasDownloaded;

    /// <summary>Returns the accounts of the selected database, or null if this backup can't include any.</summary>
    /// <exception cref="FailureException">The backup should include them, but the download failed.</exception>
    internal async Task<AccountList?> FetchAsync(
        Invocation run,
        Connection connection,
        NodeAddress node,
        CancellationToken cancellation
    )
    {
        if (_whyOmitted is not null)
        {
            return null;
        }

        if (!isEncrypted)
        {
            _whyOmitted = await MayHaveAccountsAsync(run, connection, cancellation)
                ? "only an encrypted backup includes them (--archive-key FILE)"
                : null;
            return null;
        }

        try
        {
            using var http = new NodeHttp(run, [node]);
            var call = new JsonCall(run, run.WriteTimeout, "graft user list");
            string path = isStale ? "api/v1/accounts?noleader" : "api/v1/accounts";
            AccountList? accounts = SavedDatabase.ReadAccounts(
                await call.SendAsync(http, HttpMethod.Get, path, null, cancellation)
            );
            _hasDownloaded = true;
            return accounts;
        }
        catch (FailureException failed)
            when (!_hasDownloaded && failed.Failure is { Code: FailureCode.Auth } or { IsMissingRoute: true })
        {
            _whyOmitted = failed.Failure.IsMissingRoute
                ? $"{node} runs a release that can't export them"
                : "reading them requires the cluster secret or the permission admin";
            return null;
        }
    }

    /// <summary>Warns even with <c>--quiet</c>, because a rebuilt cluster would reject all its clients.</summary>
    internal void ReportOmission(Invocation run)
    {
        if (_whyOmitted is not null)
        {
            run.Warn($"warning: the backup has no accounts or tokens: {_whyOmitted}");
        }
    }

    private async Task<bool> MayHaveAccountsAsync(Invocation run, Connection connection, CancellationToken cancellation)
    {
        try
        {
            // A cluster that needs no login has no accounts. The list needs a quorum.
            return run.Credential is not null
                && (isStale || !(await AccountEdit.ListAsync(connection, cancellation)).Accounts.IsEmpty);
        }
        catch (FailureException failed) when (failed.Failure.Code != FailureCode.Interrupted)
        {
            return true;
        }
    }
}
