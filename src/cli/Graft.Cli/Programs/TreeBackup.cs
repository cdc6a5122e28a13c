using Graft.Network;
using Graft.Run;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>A downloaded copy of all databases and files of a <c>graft run</c> application.</summary>
/// <param name="Totals">The contents.</param>
/// <param name="Node">The node that served the backup.</param>
/// <param name="Index">A log index of the page group, up to which the backup contains every change.</param>
internal sealed record TreeBackup(TreeTotals Totals, NodeAddress Node, ulong Index)
{
    /// <summary>The stored file, if the backup is encrypted.</summary>
    private EncryptedFile? Encrypted { get; init; }

    /// <summary>Implements <c>graft backup --all</c>.</summary>
    internal static async Task<int> RunAsync(
        Invocation run,
        Connection connection,
        string path,
        bool isStale,
        CancellationToken cancellationToken
    )
    {
        var accounts = new AccountBackup(EncryptionFlags.IsOn(run), isStale);
        Failure? unread = null;
        TreeBackup backup = await FetchAsync(
            run,
            connection,
            path,
            isStale,
            onCorrupt: null,
            cancellationToken,
            ReadOriginAsync
        );
        await run.Terminal.PrintAsync(
            run.IsJson ? JsonText.OfKind("ApplicationBackup", json =>
                {
                    json.WriteString("directory", path);
                    json.WriteNumber("bytes", backup.Totals.Bytes);
                    json.WriteNumber("databases", backup.Totals.Databases);
                    json.WriteNumber("files", backup.Totals.Files);
                    json.WriteNumber("index", backup.Index);
                    json.WriteString("node", backup.Node.ToString());
                    backup.Encrypted?.Write(json);
                })
            : run.IsQuiet ? ""
            : $"{path}  {TreeFiles.Describe(backup.Totals)}\n"
                + $"copied from {backup.Node}, with all changes up to index {Words.Number(backup.Index)}\n"
                + backup.Encrypted?.Describe()
        );
        accounts.ReportOmission(run);
        return unread is null
            ? 0
            : throw new FailureException(
                new Failure(FailureCode.Incomplete, "the backup has the application's data, but omits the accounts")
                {
                    Facts = [unread.Message, .. unread.Facts],
                }
            );

        async Task<SavedDatabase?> ReadOriginAsync(NodeAddress node)
        {
            try
            {
                AccountList? list = await accounts.FetchAsync(run, connection, node, cancellationToken);
                return new(DatabaseNames.Default, connection.Client.Cluster, connection.Client.Group)
                {
                    Accounts = list,
                };
            }
            catch (FailureException failed) when (failed.Failure.Code != FailureCode.Interrupted)
            {
                unread = failed.Failure;
                return null;
            }
        }
    }

    /// <summary>Downloads a backup into a new directory or encrypted file, which appears only when complete.</summary>
    /// <exception cref="FailureException">
    /// The download failed, or a database is corrupt and there is no callback. In the second case, the directory is
    /// kept.
    /// </exception>
    internal static async Task<TreeBackup> FetchAsync(
        Invocation run,
        Connection connection,
        string path,
        bool isStale,
        Action<string>? onCorrupt,
        CancellationToken cancellationToken,
        Func<NodeAddress, Task<SavedDatabase?>>? readOrigin = null
    )
    {
        TreeFiles.ThrowIfUnsupported();
        path = Path.TrimEndingDirectorySeparator(path);
        using var output = new BackupOutput(run, path);
        ScratchDirectory scratch = output.Scratch;
        using NodeHttp http = await Backup.ConnectAsync(run, connection, cancellationToken);
        try
        {
            string file = scratch.PathOf("bundle");
            var confirmation = new BackupConfirmation();
            string address = $"api/v1/program/backup?{confirmation.Parameter}{(isStale ? "&noleader" : "")}";
            ulong? index = (await Backup.DownloadAsync(run, http, file, address, cancellationToken)).Index;
            await using FileStream bundle = File.OpenRead(file);
            TreeBundle.Verify(bundle);
            if (readOrigin is not null && await readOrigin(http.Node) is { } origin)
            {
                output.Record(origin);
            }

            var totals = new TreeTotals();
            EncryptedFile? encrypted = null;
            if (output.IsEncrypted)
            {
                _ = totals.Count(TreeBundle.Read(bundle)).LastOrDefault();
                encrypted = await output.PlaceAsync(file, BackupContent.Application, cancellationToken);
            }
            else
            {
                totals = TreeFiles.WriteDirectory(TreeBundle.Read(bundle), null, scratch, path, cancellationToken);
            }

            TreeFiles.CheckDatabases(TreeBundle.Read(bundle), scratch, run.SqliteLibrary, onCorrupt, cancellationToken);
            var backup = new TreeBackup(totals, http.Node, index ?? 0) { Encrypted = encrypted };

            // A copy that may contain corrupt databases doesn't count.
            if (onCorrupt is null)
            {
                await confirmation.SendAsync(run, http);
            }

            return backup;
        }
        catch (FailureException failed) when (failed.Failure.Code == FailureCode.Incompatible)
        {
            throw ProgramTarget.NoApplication("--all");
        }
        catch (Exception failed) when (failed is IOException or UnauthorizedAccessException or InvalidDataException)
        {
            throw new FailureException(
                new Failure(FailureCode.Error, $"can't write '{path}'") { Facts = [output.Describe(failed)] }
            );
        }
    }
}
