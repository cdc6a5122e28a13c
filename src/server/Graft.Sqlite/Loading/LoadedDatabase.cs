using System.Globalization;
using System.Text;
using Graft.Storage;

namespace Graft.Sqlite;

/// <summary>Validates an imported database and converts it into a Graft database.</summary>
internal static class LoadedDatabase
{
    // SQLite creates these tables if it was built with SQLITE_ENABLE_STAT4, which is common on developer machines.
    // Other builds ignore them when planning.
    private const string OtherStatistics =
        "SELECT name FROM sqlite_master WHERE type='table' AND name LIKE 'sqlite\\_stat_' ESCAPE '\\' AND "
        + "name<>'sqlite_stat1'";

    /// <summary>Checks and converts a file.</summary>
    /// <param name="factory">Opens the file.</param>
    /// <param name="files">The directory that contains the file.</param>
    /// <param name="path">The path of the file, which must not be open elsewhere.</param>
    /// <returns>
    /// The reason for rejecting the file, which depends only on the file's bytes; null if the file is ready for
    /// <see cref="Adopt"/>.
    /// </returns>
    /// <exception cref="SqliteException">An error local to this node.</exception>
    internal static string? Prepare(ConnectionFactory factory, Generations files, string path)
    {
        SqlErrors errors = SqlErrors.For(factory.Rules);
        if (!HasHeader(files, path))
        {
            return errors.NotADatabase;
        }

        try
        {
            string? reason = Convert(factory, files, path);

            // SQLite may report a failed read as corruption, and then only this node would reject the database.
            return !factory.SawFailure
                ? reason
                : throw new SqliteException(
                    ResultCode.InputOutput,
                    "An I/O error occurred while reading the database to be loaded."
                );
        }
        catch (SqliteException failed) when (!ErrorClass.IsNodeLocal(failed.Code) && !factory.SawFailure)
        {
            return errors.UnreadableDatabase(failed.Message);
        }
    }

    /// <summary>
    /// Copies Graft's internal rows into the incoming state, the file that will replace the database.
    /// </summary>
    /// <param name="factory">Opens the incoming state.</param>
    /// <param name="path">The path of the prepared incoming state.</param>
    /// <param name="session">The database being replaced.</param>
    /// <exception cref="SqliteException">An error local to this node.</exception>
    internal static void Adopt(ConnectionFactory factory, string path, WriterSession session)
    {
        using SqliteConnection loaded = factory.OpenSuccessor(path);
        loaded.Execute("PRAGMA synchronous=OFF");
        foreach (string table in new[] { "_graft_row(key, value)", "_graft_setting(name, value)" })
        {
            CopyRows(session.Connection, loaded, table);
        }

        // These settings belong to tables of the replaced database.
        loaded.Execute($"DELETE FROM _graft_setting WHERE name GLOB '{AutoincrementGaps.Setting}*'");
    }

    private static string? Convert(ConnectionFactory factory, Generations files, string path)
    {
        string copy = files.NewImage();
        using (SqliteConnection loaded = factory.OpenSuccessor(path))
        {
            if (Refuse(loaded, factory.Rules, SqlErrors.For(factory.Rules), builds: true, out _) is { } reason)
            {
                return reason;
            }

            // A conversion stalls every node, so the sender normally converts the database beforehand
            // (ConvertedDatabase). Leave WAL mode, in which the page size and auto_vacuum cannot change.
            loaded.Execute("PRAGMA journal_mode=DELETE; PRAGMA synchronous=OFF");
            DropOtherStatistics(loaded);
            if (factory.Rules.MergesByCommand)
            {
                IndexMerges.TurnOff(loaded);
            }

            bool isConverted = OwnPages.Lacks(loaded);
            if (isConverted && !factory.Rules.KeepsRowIds)
            {
                OwnPages.Renumber(loaded);
                isConverted = false;
            }

            loaded.Execute(WriterSession.OwnTables);
            if (!isConverted)
            {
                return null;
            }

            try
            {
                OwnPages.Copy(loaded, copy);
            }
            catch
            {
                files.Delete(copy);
                throw;
            }
        }

        files.Replace(path, copy);
        factory.Hashes?.Move(copy, path);
        return null;
    }

    /// <summary>Returns the reason for rejecting a database; null if it is accepted.</summary>
    /// <exception cref="SqliteException">The database cannot be read.</exception>
    internal static string? Refuse(SqliteConnection loaded, SqlRules rules) =>
        Refuse(loaded, rules, SqlErrors.Standard, builds: false, out _);

    /// <inheritdoc cref="Refuse(SqliteConnection, SqlRules)"/>
    /// <param name="loaded">The database.</param>
    /// <param name="rules">The active rule set.</param>
    /// <param name="errors">The wording of errors.</param>
    /// <param name="builds">Whether to rebuild inconsistent indexes, if the rule set checks them.</param>
    /// <param name="hasBuilt">Whether indexes were rebuilt.</param>
    /// <param name="warnings">Receives a line for each inconsistent index that is rebuilt.</param>
    internal static string? Refuse(
        SqliteConnection loaded,
        SqlRules rules,
        SqlErrors errors,
        bool builds,
        out bool hasBuilt,
        List<string>? warnings = null
    )
    {
        hasBuilt = false;
        string? fault =
            rules.ComparesIndexes ? IndexRepair.FindReason(loaded, rules, errors, builds, out hasBuilt, warnings)
            : IntegrityCheck.EarlierVerdict(loaded, opensAll: !rules.LeavesUnopenedIndexes) is { } verdict
                ? errors.CorruptDatabase(verdict)
            : null;
        fault ??= rules.ComparesIndexes ? GetSchemaReloadError(loaded, errors) : null;
        string encoding = loaded.Scalar("PRAGMA encoding") ?? string.Empty;
        return fault is not null ? fault
            : encoding != "UTF-8" ? errors.WrongEncoding(encoding)
            : loaded.Scalar("SELECT name FROM sqlite_master WHERE name LIKE '\\_graft\\_%' ESCAPE '\\'") is { } own
                ? errors.ContainsReservedName(own)
            : !rules.LeavesOutStatistics && loaded.Scalar(OtherStatistics) is { } statistics
                ? errors.UnsupportedStatistics(statistics)
            : WriterSession.HasTooManyObjects(loaded) ? errors.TooManyObjects
            : new SchemaCosts(SchemaObject.ReadAll(loaded), rules.ReadsAsSqlite, rules.BoundsEstimates).Worst
            > SqlRequest.StepBudgetMax
                ? errors.ViewTooExpensive
            : SchemaObject
                .ReadAll(loaded)
                .Select(schemaObject =>
                    UnmeteredCallDetector.WhyNot(schemaObject.Sql, rules, errors, rules.ReadsAsSqlite)
                )
                .FirstOrDefault(static reason => reason is not null)
                is { } unmetered
                ? unmetered
            : rules.RejectsKeysToOwnTables
            && OwnTableReferences.Find(loaded, SchemaObject.ReadAll(loaded), rules) is { } key
                ? key
            : FindModuleError(loaded, rules, errors) is { } module ? module
            : TableWithLastRowId(loaded, rules) is { } table ? errors.ContainsMaximumRowId(table)
            : null;
    }

    // A connection treats an invalid encoding number as UTF-8, but only until the schema changes (sqlite3InitOne in
    // SQLite's prepare.c). So force a reload.
    private static string? GetSchemaReloadError(SqliteConnection loaded, SqlErrors errors)
    {
        try
        {
            loaded.Execute("PRAGMA writable_schema=RESET");
            loaded.Scalar("SELECT count(*) FROM sqlite_master");
            return null;
        }
        catch (SqliteException failed) when (ResultCode.Primary(failed.Code) == ResultCode.Error)
        {
            return errors.CorruptDatabase(loaded.Message);
        }
    }

    internal static void DropOtherStatistics(SqliteConnection loaded)
    {
        foreach (string table in TableShape.Column(loaded, OtherStatistics))
        {
            loaded.Execute($"DROP TABLE {TableShape.Quoted(table)}");
        }
    }

    private static string? FindModuleError(SqliteConnection loaded, SqlRules rules, SqlErrors errors)
    {
        using SqliteStatement tables = loaded.Prepare(
            "SELECT sql FROM sqlite_master WHERE type='table' AND sql LIKE 'CREATE VIRTUAL%'"
        );
        while (tables.StepOrThrow())
        {
            string module = Modules.Of(Encoding.UTF8.GetString(tables.Bytes(0)), rules);
            if (Modules.WhyNotUse(module, rules, errors, loaded.Extensions) is { } error)
            {
                return error;
            }
        }

        return null;
    }

    private static string? TableWithLastRowId(SqliteConnection loaded, SqlRules rules)
    {
        var names = new List<string>();
        using (
            SqliteStatement tables = loaded.Prepare(
                "SELECT name FROM sqlite_master WHERE type='table' AND sql NOT LIKE 'CREATE VIRTUAL%'"
            )
        )
        {
            while (tables.StepOrThrow())
            {
                names.Add(NameText.Of(tables.Bytes(0)));
            }
        }

        foreach (string name in names)
        {
            if (
                TableShape.RowIdOf(loaded, name, rules) is { } rowId
                && loaded.Scalar(
                    $"SELECT 1 FROM main.{TableShape.Quoted(name)} WHERE "
                        + $"{rowId}={long.MaxValue.ToString(CultureInfo.InvariantCulture)}"
                )
                    is not null
            )
            {
                return name;
            }
        }

        return null;
    }

    /// <summary>Copies the rows of a two-column table, given as <c>name(first, second)</c>.</summary>
    internal static void CopyRows(SqliteConnection from, SqliteConnection into, string table)
    {
        string name = table[..table.IndexOf('(', StringComparison.Ordinal)];
        into.Execute("BEGIN");
        using (SqliteStatement read = from.Prepare($"SELECT * FROM {name}"))
        using (SqliteStatement write = into.Prepare($"INSERT INTO {table} VALUES(?1, ?2)"))
        {
            while (read.StepOrThrow())
            {
                for (int column = 0; column < 2; column++)
                {
                    write.Bind(column + 1, read.Value(column));
                }

                write.Run();
            }
        }

        into.Execute("COMMIT");
    }

    private static bool HasHeader(Generations files, string path)
    {
        Span<byte> head = stackalloc byte[16];
        using IDiskFile file = files.Open(path);
        return file.ReadAll(head, 0) == head.Length && head.SequenceEqual("SQLite format 3\0"u8);
    }
}
