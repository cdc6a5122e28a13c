using System.Text.Json.Nodes;
using Graft.Run.Files;
using Graft.Run.Supervisor;
using Graft.Server;
using Graft.Sqlite;
using Graft.Storage;
using Microsoft.AspNetCore.Http;
using Microsoft.AspNetCore.Http.Features;

namespace Graft.Run;

/// <summary>Replaces the application's data with an upload: <c>POST /api/v1/program/restore</c>.</summary>
/// <remarks>The whole upload is stored and checked before the application is stopped.</remarks>
/// <param name="options">The application's options.</param>
/// <param name="data">The replica.</param>
/// <param name="server">The node's options.</param>
/// <param name="maintenance">Returns the host of maintenance runs, or null while the cluster is starting.</param>
internal sealed class RestoreApi(
    ProgramOptions options,
    ProgramData data,
    ServerOptions server,
    Func<IProgramMaintenance?> maintenance
)
{
    private const int DatabasesMax = 256;

    private int _isRunning;

    /// <summary>Restores the database named by the <c>database</c> parameter, or else a bundle of roots.</summary>
    internal async Task RestoreAsync(RequestContext exchange)
    {
        if (Interlocked.Exchange(ref _isRunning, 1) == 1)
        {
            throw Rejected(exchange, StatusCodes.Status409Conflict, "another restore is in progress on this node");
        }

        string? path = null;
        try
        {
            await data.WaitAsync(isLocal: false, exchange.Aborted);
            string? database = exchange.Parameters.Has("database")
                ? Choose(exchange.Parameters.Find("database"))
                : null;
            await ReceiveAsync(exchange, path = server.NewUpload());
            await (
                database is null ? RestoreRootsAsync(exchange, path) : RestoreDatabaseAsync(exchange, path, database)
            );
        }
        catch (Exception exception) when (exception is InvalidDataException or DatabaseFileException)
        {
            throw Rejected(exchange, StatusCodes.Status400BadRequest, exception.Message);
        }
        finally
        {
            if (path is not null)
            {
                File.Delete(path);
            }

            Volatile.Write(ref _isRunning, 0);
        }

        // Respond last, because the client may then start its next restore.
        ulong index = data.Group!.Applied.Value;
        exchange.SetHeader("X-Graft-Index", index);
        await exchange.RespondJsonAsync(json => JsonTree.Write(json, new JsonObject { ["index"] = index }));
    }

    /// <summary>Returns the test for the paths that a restore omits, given whether the path is a directory.</summary>
    internal static Func<TreePath, bool, bool> ParseExcludes(ProgramOptions options)
    {
        ExcludePatterns excludes = ExcludePatterns.Parse(options.Excludes);
        return (path, isDirectory) =>
            !path.IsRoot
            && !options.Databases.Any(database => TreePath.Of(database.Name).IsAtOrBelow(path))
            && excludes.IsExcludedInTree(path.Bytes.Span, isDirectory);
    }

    private static RequestRefusedException Rejected(RequestContext exchange, int status, string message)
    {
        exchange.SetHeader(Failures.Outcome, Failures.Rejected);
        return new RequestRefusedException(status, message);
    }

    private static async Task ReceiveAsync(RequestContext exchange, string path)
    {
        // The upload goes to disk, and may be as large as the replicated directories.
        if (exchange.Http.Features.Get<IHttpMaxRequestBodySizeFeature>() is { IsReadOnly: false } limit)
        {
            limit.MaxRequestBodySize = null;
        }

        try
        {
            await using FileStream file = File.Create(path);
            await exchange.Request.Body.CopyToAsync(file, exchange.Aborted);
        }
        catch (IOException full) when (DiskException.ErrorOf(full) == DiskError.NoSpace)
        {
            throw new RejectedException(
                RejectReason.DiskFull,
                "This node doesn't have enough disk space to store the backup. Nothing was restored."
            );
        }
    }

    private string Choose(string? name)
    {
        // A database that the application has never opened for writing is an ordinary file.
        ITreeReader tree = data.Machine.Tree;
        if (
            name is { Length: > 0 }
            && tree.TryFind(TreePath.Of(name), out TreeEntry file)
            && file.Kind == TreeEntryKind.File
        )
        {
            return TreeItem
                .List(tree, TreePath.Of(name))
                .All(static item => item.Size == 0 || DatabaseLayout.IsDatabase(item))
                ? name
                : throw new RequestRefusedException($"{name} is not a SQLite database, so it wasn't replaced");
        }

        string[] known =
        [
            .. ProgramData
                .ListDatabases(tree)
                .Union(options.Databases.Select(static database => database.Name), StringComparer.Ordinal),
        ];
        return ProgramDatabaseNames.Find(known, name is "" ? null : name, out string error)
            ?? throw new RequestRefusedException(error);
    }

    private async Task RestoreDatabaseAsync(RequestContext exchange, string path, string database)
    {
        string? fault = null;
        using (var worker = new SqliteWorker("SQLite restore", inline: false) { Memory = server.SqliteMemory })
        {
            await worker.RunAsync(() => fault = ExternalFile.FindFault(path, server.SqliteLibrary, out _));
        }

        if (fault is not null)
        {
            throw new InvalidDataException($"the file for {database} is corrupt: {fault}");
        }

        using Microsoft.Win32.SafeHandles.SafeFileHandle file = File.OpenHandle(path);
        var item = new TreeItem(
            TreePath.Of(database),
            TreeEntryKind.Database,
            default,
            RandomAccess.GetLength(file),
            (offset, destination) => RandomAccess.Read(file, destination, offset)
        );
        _ = DatabaseLayout.Of(item);
        await MaintainAsync(
            exchange,
            restore => restore.ReplaceDatabaseAsync(item),
            "The database was either replaced completely or not at all"
        );
    }

    private async Task RestoreRootsAsync(RequestContext exchange, string path)
    {
        await using FileStream bundle = File.OpenRead(path);
        Func<TreePath, bool, bool> isExcluded = ParseExcludes(options);

        // A backup that release 0.4.0 wrote during a rolling upgrade may include the trash.
        IEnumerable<TreeItem> items = TreeBundle
            .Read(bundle)
            .Where(item =>
                item.Path.Root != TreePath.Trash && !isExcluded(item.Path, item.Kind == TreeEntryKind.Directory)
            );
        Dictionary<TreePath, TreeEntryKind> kinds = await Task.Run(
            () =>
            {
                TreeBundle.Verify(bundle);
                return items.Select(Check).ToDictionary(static item => item.Path, static item => item.Kind);
            },
            exchange.Aborted
        );
        if (kinds.Count == 0 || kinds.Values.Count(static kind => kind == TreeEntryKind.Database) > DatabasesMax)
        {
            throw new InvalidDataException(
                kinds.Count == 0 ? "the backup is empty" : $"the backup has more than {DatabasesMax} databases"
            );
        }

        await MaintainAsync(
            exchange,
            restore => restore.ReplaceRootsAsync(items, kinds),
            "The application's files may be incomplete, and then it stays stopped until the restore is repeated"
        );
    }

    private TreeItem Check(TreeItem item)
    {
        string name = item.Path.ToString();
        if (item.Kind == TreeEntryKind.Database)
        {
            _ = DatabaseLayout.Of(item);
            if (item.Path.Bytes.Length > TreePath.NameBytesMax || TreePath.Of(name) != item.Path)
            {
                throw new InvalidDataException($"the path of the database {name} is too long, or isn't valid UTF-8");
            }
        }

        TreeEntryKind? expected =
            options.Databases.Any(database => database.Name == name) ? TreeEntryKind.Database
            : !item.Path.IsRoot ? item.Kind
            : options.Roots.Any(root => root.Name == name) ? TreeEntryKind.Directory
            : data.Machine.Tree.TryFind(item.Path, out TreeEntry dropped) ? TreeRestore.KindOf(item.Path, dropped)
            : null;

        // An import sends a database in a directory as an ordinary file, until the application opens it.
        return expected == item.Kind || (!item.Path.IsRoot && item.Kind == TreeEntryKind.File)
            ? item
            : throw new InvalidDataException(
                expected is null ? $"the backup contains {name}, but the nodes have no such --files or --database"
                : expected == TreeEntryKind.Directory ? $"{name} is a replicated directory, but not in the backup"
                : $"{name} is a database, but not in the backup"
            );
    }

    // A client that disconnects doesn't cancel the restore, which would leave the application stopped.
    private async Task MaintainAsync(RequestContext exchange, Func<TreeRestore, Task> work, string ifInterrupted)
    {
        TreeRestore? restore = null;
        bool isDone = false;
        try
        {
            IProgramMaintenance host = maintenance() ?? throw new IOException("The cluster is still starting.");
            await host.MaintainAsync(
                async (run, cancellationToken) =>
                {
                    restore = new TreeRestore(run, data.Machine, cancellationToken) { TrashPolicy = options.Trash };
                    await Task.Run(() => work(restore), CancellationToken.None);
                    isDone = true;
                },
                CancellationToken.None
            );
        }
        catch (Exception exception) when (exception is IOException or OperationCanceledException or GraftException)
        {
            if (isDone)
            {
                // All changes are committed, so the next leader starts the application on them.
                return;
            }

            string reason = exception.Message.TrimEnd('.');
            if (restore is not { MayHaveChanged: true })
            {
                throw Rejected(
                    exchange,
                    restore is null ? StatusCodes.Status503ServiceUnavailable : StatusCodes.Status409Conflict,
                    $"nothing was restored: {reason}"
                );
            }

            Failures.SetUnknown(exchange.Http);
            throw new RequestRefusedException(
                StatusCodes.Status500InternalServerError,
                $"the restore was interrupted: {reason}. {ifInterrupted}"
            );
        }
    }
}
