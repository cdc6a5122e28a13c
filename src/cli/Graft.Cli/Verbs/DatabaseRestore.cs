using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>The steps that restore one SQL database.</summary>
/// <param name="run">The invocation, which selects the database.</param>
/// <param name="request">The command line.</param>
/// <param name="archive">Reads an archive.</param>
/// <param name="item">The data, if it has been read already; null to read the request's source.</param>
internal sealed class DatabaseRestore(Invocation run, RestoreRequest request, ArchiveRestore archive, RestoreItem? item)
    : IRestoreSteps
{
    private readonly string? _database = item?.Name ?? run.Selection.Text;
    private readonly string _origin = item is { Archived: null }
        ? item.Path.Replace(request.Path, request.Source, StringComparison.Ordinal)
        : request.Source;
    private (IReadOnlyList<string> Tables, long Bytes, bool EnforcesKeys, ulong Index) _current = ([], 0, false, 0);
    private bool _isUnreadable;
    private string? _mismatch;
    private string _cluster = "";
    private LocalDatabase _source = null!;
    private MetadataRestore _metadata = MetadataRestore.OfBackup();
    private string? _warning;

    public async Task<RestoreScope> ReadAsync(
        Connection connection,
        ScratchDirectory scratch,
        CancellationToken cancellation
    )
    {
        await (
            request.Kind == RestoreSource.File && item is not { IsCreated: true }
                ? ReadFileAsync(connection, scratch, cancellation)
                : ReadWithMetadataAsync(connection, scratch, cancellation)
        );
        if (_current.EnforcesKeys && _source.BrokenKeys.Count > 0)
        {
            string broken = string.Join("\n  ", _source.BrokenKeys);
            run.Warn($"{_origin} has foreign key violations, which will be restored unchanged:\n  {broken}");
        }

        if ((item?.Saved ?? request.Origin) is { } saved && item is not { IsCreated: true, FollowsOther: false })
        {
            string name = _database ?? DatabaseNames.Default;
            _mismatch = saved.FindMismatch(name, connection.Client.Cluster, connection.Client.Group);
            if (_mismatch is not null && (request.IsDryRun ? run.IsJson : request.IsConfirmed))
            {
                // The plan, which has the same warning, isn't printed.
                run.Warn($"warning: {_mismatch}");
            }
        }

        _cluster = $"{connection.Client.Cluster}";
        return new(_source.Bytes, _metadata.Report, RestoreText.Confirmation(_current.Tables, _mismatch))
        {
            SavedIndex = _current.Tables.Count == 0 ? null : _current.Index,
        };
    }

    public string DescribePlan(string? safetyCopy) =>
        RestoreText.Describe(
            $"{(_database is null ? "" : $"database {_database} of ")}cluster {_cluster}",
            _origin,
            _source,
            _current.Tables,
            _current.Bytes,
            safetyCopy
        ) + (_mismatch is null ? "" : $"  warning: {PlainText.Of(_mismatch)}\n");

    public async Task<string> SaveAsync(Connection connection, string path, CancellationToken cancellation)
    {
        ExtensionSet local = ExtensionFlag.Load(run);
        ExtensionList? enabled =
            local.Loaded.Count > 0 ? await ClusterExtensions.QueryAsync(run, connection, cancellation) : null;
        Backup backup = await Backup.FetchAsync(
            run,
            connection,
            path,
            replaces: false,
            isStale: false,
            cancellation,
            allowsRestoring: true,
            extensions: enabled is null ? null : local.With(enabled)
        );
        backup.Database.WarnIfUnverified(run, "the safety copy");
        return backup.Database.Summary;
    }

    public async Task<ulong> LoadAsync(Connection connection, CancellationToken cancellation)
    {
        (ulong index, _warning) = await _metadata.ApplyAsync(
            connection,
            () => DatabaseUpload.LoadAsync(run, connection, _source.Path, "the database", cancellation),
            cancellation
        );
        if (GroupNames.IsAssigned(connection.Client.Group))
        {
            Invocation restored = run.ForGroup(connection.Client.Group);
            await DatabaseCalls.EndRestoreAsync(restored, item is { IsCreated: true }, cancellation);
        }

        foreach (string line in _warning?.Split('\n').Except(_source.Warnings, StringComparer.Ordinal) ?? [])
        {
            run.Warn($"warning: {line}");
        }

        return index;
    }

    public string DescribeResult(ulong index) =>
        $"restored {(_database is null ? "" : $"{_database} from ")}{_origin} "
        + $"at index {Words.Number(index)}: {_source.Summary}\n";

    // A plaintext copy needs a selection if the cluster has named databases by the time of the undo.
    public string DescribeUndo(string safetyCopy) =>
        safetyCopy + run.ForDatabase(_database ?? DatabaseNames.Default).Selection.Suffix;

    public string ToJson(string? safetyCopy, RestoreSpace? space, ulong? index) =>
        RestoreText.Json(
            index is null ? "RestorePlan" : "Restored",
            _database,
            _origin,
            _source,
            _isUnreadable ? null : _current.Tables,
            safetyCopy,
            _metadata.Report,
            space,
            index,
            _warning
        );

    /// <summary>Queries the current contents of a database.</summary>
    internal static async Task<(IReadOnlyList<string> Tables, long Bytes, bool EnforcesKeys, ulong Index)> InspectAsync(
        Invocation run,
        Connection connection,
        CancellationToken cancellation
    )
    {
        var query = new SqlQuery([
            new SqlStatement(
                "SELECT m.name FROM sqlite_master AS m WHERE m.type='table' AND m.name NOT LIKE 'sqlite\\_%' ESCAPE "
                    + "'\\' AND m.name NOT LIKE '\\_graft\\_%' ESCAPE '\\' "
                    + "AND NOT EXISTS (SELECT 1 FROM sqlite_master AS v WHERE v.sql LIKE 'CREATE VIRTUAL%' AND "
                    + "substr(m.name, 1, length(v.name) + 1) = v.name || '_') ORDER BY m.name"
            ),
            new SqlStatement("SELECT page_count * 4096 FROM temp.pragma_page_count"),
            new SqlStatement("PRAGMA foreign_keys"),
        ])
        {
            TimeMax = run.Timeout,
        };
        (SqlAnswer response, ulong index) = await connection.CallAsync(
            CallKind.Read,
            async (client, cancel) =>
            {
                QueryResult read = await client.QueryAsync(SqlWire.Encode(query), default, default, cancel);
                return (SqlWire.DecodeAnswer(read.Answer), read.Applied.Value);
            },
            cancellation
        );
        if (response.FirstFailure is { } failure)
        {
            throw new FailureException(FailureMap.OfSql(failure, "", Outcome.NotApplied));
        }

        SqlRows[] rows = [.. response.Results.OfType<SqlRows>()];
        return (
            [.. Enumerable.Range(0, rows[0].Count).Select(row => rows[0][row][0].Text)],
            rows[1][0][0].Integer,
            rows[2][0][0].Integer != 0,
            index
        );
    }

    // A failed query carries only SQLite's message, and no result code.
    private static bool IsDamage(Failure failure) =>
        failure
            .Facts.Append(failure.Message)
            .Any(static text =>
                text.Contains("malformed database schema", StringComparison.OrdinalIgnoreCase)
                || text.Contains("database disk image is malformed", StringComparison.OrdinalIgnoreCase)
            );

    private async Task InspectTargetAsync(Connection connection, CancellationToken cancellation)
    {
        try
        {
            _current = await InspectAsync(run, connection, cancellation);
        }
        catch (FailureException unread) when (IsDamage(unread.Failure))
        {
            // There can be neither a plan nor a safety copy, but a restore is the remedy.
            if (!request.SkipsSafetyCopy || !request.IsConfirmed || request.IsDryRun)
            {
                throw new FailureException(
                    unread.Failure with
                    {
                        Hints = ["to replace the damaged database anyway, use --no-safety-copy --yes"],
                    }
                );
            }

            _isUnreadable = true;
        }
    }

    // The file is checked first, so that a bad one is reported even if the cluster is unreachable.
    private async Task ReadFileAsync(Connection connection, ScratchDirectory scratch, CancellationToken cancellation)
    {
        ExtensionSet extensions = ExtensionFlag.Load(run);
        if (extensions.Loaded.Count > 0)
        {
            extensions = extensions.WithAll(await ClusterExtensions.QueryAsync(run, connection, cancellation));
        }

        bool usesLocalTime;
        await using (WaitNotice.Begin(run, $"checking {_origin}"))
        {
            _source = RestoreFile.Read(
                request.Path,
                scratch,
                run,
                SqlTimeZone.Utc,
                extensions,
                out usesLocalTime,
                run.Warn
            );
        }

        await InspectTargetAsync(connection, cancellation);
        if (request is { NewName: null, Origin: null })
        {
            await RequireSelectionAsync(cancellation);
        }

        if (_source.Warnings.Count > 0)
        {
            ExtensionList? enabled = await ClusterExtensions.QueryAsync(run, connection, cancellation);
            RestoreFile.ThrowIfReordered(_source, enabled, extensions);
        }

        if (
            usesLocalTime
            && await ClusterTimeZone.GetAsync(run, connection, cancellation) is { Length: > 0 } name
            && name != SqlTimeZone.Utc.Name
        )
        {
            SqlTimeZone zone = ClusterTimeZone.Find(name, "the cluster's time zone");
            _source = RestoreFile.Read(request.Path, scratch, run, zone, extensions, out _);
        }

        _source = await _source.WarnAsync(run, connection, asksCluster: !_isUnreadable, cancellation);
    }

    // The file may be a tenant's, whose rows the accounts of the default database must not see.
    private async Task RequireSelectionAsync(CancellationToken cancellation)
    {
        string[]? names = await GroupLabels.TryFindOmittedAsync(run, node: null, cancellation);
        if (names is [])
        {
            return;
        }

        Failure failure = names is null
            ? new(FailureCode.Refused, "no database is selected, and the cluster's databases can't be listed")
            : new(FailureCode.Usage, "the cluster has several databases, but none is selected")
            {
                Facts = [$"besides default, it has: {string.Join(", ", names)}"],
            };
        throw new FailureException(
            failure with
            {
                Facts = [.. failure.Facts, "a plaintext file doesn't record which database it is from"],
                Hints = ["add --database NAME to replace a database, or --as NAME to create one"],
            }
        );
    }

    private async Task ReadWithMetadataAsync(
        Connection connection,
        ScratchDirectory scratch,
        CancellationToken cancellation
    )
    {
        await InspectTargetAsync(connection, cancellation);
        bool hasTables = _isUnreadable || _current.Tables.Count > 0;
        RestoreTarget target = await RestoreTarget.QueryAsync(run, connection, hasTables, _isUnreadable, cancellation);
        target = target with
        {
            ForeignKeys = _isUnreadable ? null : _current.EnforcesKeys,
            IsCreated = item is { IsCreated: true },
        };
        string file = item?.Path ?? scratch.PathOf("archived.db");
        _metadata = item is null
            ? (await archive.ReadAsync(run, file, selection: null, target, cancellation)).Metadata
            : await item.PlanAsync(target, cancellation);
        ExtensionSet local = ExtensionFlag.Load(run).WithAll(target.Extensions);
        ExtensionSet? planned = _metadata.Extensions is { } list ? local.With(list) : null;
        _source = RestoreFile.Read(file, scratch, run, SqlTimeZone.Utc, planned ?? local, out _);
        RestoreFile.ThrowIfReordered(_source, _metadata.Extensions ?? target.Extensions, local);
        if (item is not { Archived: null })
        {
            File.Delete(file);
        }

        // The name may have a new owner by now.
        bool isOther =
            item is { Archived: { } archived }
            && (!item.IsCreated || item.FollowsOther)
            && (!item.IsDefault || archived.State is not null)
            && target.OriginOf(archived.Source) != target.Cluster;
        _mismatch = isOther ? RestoreText.OtherDatabase : null;
        _source = planned is null
            ? await _source.WarnAsync(run, connection, asksCluster: !_isUnreadable, cancellation)
            : _source.Warn(run, planned, request.IsDryRun);
    }
}
