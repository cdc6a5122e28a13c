using System.Text;

namespace Graft.Sqlite;

/// <summary>
/// Finds and rebuilds indexes that are inconsistent with their tables (docs/internals/sqlite.md, J7).
/// </summary>
/// <remarks>
/// A file with such indexes is not corrupt. An application may have built the index with a custom collation or function
/// that has the name of a built-in one, or may have edited the schema. SQLite detects the mismatch when deleting a row
/// that has no index entry (<c>SQLITE_CORRUPT_INDEX</c>, OP_IdxDelete in vdbe.c), or when an entry has no row
/// (<c>SQLITE_CORRUPT</c>, sqlite3VdbeFinishMoveto in vdbeaux.c).
/// </remarks>
internal static class IndexRepair
{
    /// <summary>The start of a fault in the order of a <c>WITHOUT ROWID</c> table.</summary>
    internal const string InTable = "row not in PRIMARY KEY order for ";

    private const string InIndex = " index ";
    private const string Imprecise = " stores an imprecise floating-point value for row ";

    private const string Sequences = "FROM sqlite_master WHERE name='sqlite_sequence' COLLATE NOCASE";

    /// <summary>
    /// Whether a line of <c>integrity_check</c> output reports an index that is inconsistent with its table.
    /// </summary>
    /// <remarks>The messages are in SQLite's pragma.c, at PragTyp_INTEGRITY_CHECK.</remarks>
    internal static bool IsOfIndex(string fault) =>
        fault.StartsWith("wrong # of entries in index ", StringComparison.Ordinal)
        || fault.StartsWith("non-unique entry in index ", StringComparison.Ordinal)
        || fault.StartsWith("rowid not at end-of-record for row ", StringComparison.Ordinal)
        || fault.StartsWith(InTable, StringComparison.Ordinal)
        || fault.Contains(Imprecise, StringComparison.Ordinal)
        || (
            fault.StartsWith("row ", StringComparison.Ordinal)
            && (
                fault.Contains(" missing from index ", StringComparison.Ordinal)
                || fault.Contains(" values differ from index ", StringComparison.Ordinal)
            )
        );

    /// <summary>Returns the statements that rebuild the indexes named in <c>integrity_check</c> output.</summary>
    internal static IEnumerable<string> StatementsFor(IEnumerable<string> faults) =>
        faults
            .Where(IsOfIndex)
            .Select(NameIn)
            .Distinct(StringComparer.Ordinal)
            .Order(StringComparer.Ordinal)
            .Select(static name => $"REINDEX main.{TableShape.Quoted(name)}");

    /// <summary>Rebuilds all user indexes. Any that cannot be rebuilt are left unchanged.</summary>
    /// <returns>The reason for the first failure; null if all indexes were rebuilt.</returns>
    /// <exception cref="SqliteException">A table could not be read, or an index could not be written.</exception>
    internal static string? Rebuild(SqliteConnection connection, SqlRules rules, SqlErrors errors)
    {
        string? reason = null;
        foreach ((string index, string table) in ReadIndexes(connection, rules))
        {
            try
            {
                using SqliteStatement build = RawText.Prepare(connection, Reindex(index));
                build.Run();
            }
            catch (SqliteException exception) when (ErrorClass.IsResult(exception.Code, fileFailed: false))
            {
                reason ??= errors.RebuildFailed(NameOf(index, table), exception.Message, Remedy(index, errors));
            }
        }

        return reason;
    }

    /// <summary>
    /// Runs a full check of an imported database, which includes comparing indexes with their tables.
    /// </summary>
    /// <param name="loaded">The database.</param>
    /// <param name="rules">The active rule set.</param>
    /// <param name="errors">The wording of errors.</param>
    /// <param name="builds">
    /// Whether to rebuild inconsistent indexes. If false, they cause the database to be rejected.
    /// </param>
    /// <param name="hasBuilt">Whether indexes were rebuilt.</param>
    /// <param name="warnings">Receives a line for each inconsistent index that is rebuilt.</param>
    /// <returns>
    /// The reason for rejecting the database, which depends only on the file's bytes; null if the database is accepted.
    /// </returns>
    /// <exception cref="SqliteException">The database could not be read.</exception>
    internal static string? FindReason(
        SqliteConnection loaded,
        SqlRules rules,
        SqlErrors errors,
        bool builds,
        out bool hasBuilt,
        List<string>? warnings = null
    )
    {
        hasBuilt = false;
        if (FindLacking(loaded, rules, errors) is { } lacking)
        {
            return lacking;
        }

        // After an incomplete check, any index may be inconsistent, so all are rebuilt.
        (List<string> faults, string? whyIncomplete) = IntegrityCheck.Faults(loaded, imported: rules);
        if (faults.Count == 0 && (whyIncomplete is null || !builds))
        {
            return null;
        }

        if (faults.Find(static fault => !IsOfIndex(fault) && !IntegrityCheck.IsFullTextFault(fault)) is { } damage)
        {
            return errors.CorruptDatabase(damage);
        }

        if (!builds)
        {
            return errors.InconsistentIndex(faults[0]);
        }

        hasBuilt = true;
        loaded.Execute("PRAGMA journal_mode=DELETE; PRAGMA synchronous=OFF");
        warnings?.AddRange(
            NameInconsistent(loaded, rules, faults)
                .Select(static name =>
                    $"the index {name} didn't match its table and had to be rebuilt; if it was built with another "
                    + "version of a function or collation, such as ICU's, searches and uniqueness may change"
                )
        );
        RebuildFullTextIndexes(loaded, faults);
        return Rebuild(loaded, rules, errors)
            ?? (
                IntegrityCheck.Verdict(loaded, "integrity_check", imported: rules).Fault is { } left
                    ? errors.CorruptDatabase(left)
                    : null
            );
    }

    // SQLite stops after 100 faults, so other indexes may only appear once the first ones are rebuilt.
    private static SortedSet<string> NameInconsistent(SqliteConnection loaded, SqlRules rules, List<string> faults)
    {
        var names = new SortedSet<string>(StringComparer.Ordinal);
        List<DumpedTable> tables = DumpedTable.ReadAll(loaded);
        for (
            int known = -1;
            known < names.Count && faults.Count > 0;
            faults = IntegrityCheck.Faults(loaded, rules).Faults
        )
        {
            known = names.Count;
            names.UnionWith(faults.Where(IsOfIndex).Select(NameIn));
            names.UnionWith(
                from fault in faults.Where(IntegrityCheck.IsFullTextFault)
                from table in tables
                where IntegrityCheck.IsFullTextFault(fault, table)
                select RawText.Readable(table.Name)
            );
            try
            {
                RebuildFullTextIndexes(loaded, faults);
                loaded.Execute(string.Join(';', StatementsFor(faults)));
            }
            catch (SqliteException exception) when (ErrorClass.IsResult(exception.Code, fileFailed: false))
            {
                // The rebuild of all indexes reports the error.
                break;
            }
        }

        return names;
    }

    // Rebuilds the faulty full-text indexes that store their own content.
    private static void RebuildFullTextIndexes(SqliteConnection loaded, List<string> faults)
    {
        foreach (DumpedTable table in DumpedTable.ReadAll(loaded))
        {
            if (
                table.Virtual is { Content: null }
                && faults.Exists(fault =>
                    IntegrityCheck.IsFullTextFault(fault) && IntegrityCheck.IsFullTextFault(fault, table)
                )
            )
            {
                try
                {
                    using SqliteStatement build = RawText.Prepare(
                        loaded,
                        $"INSERT INTO main.{table.Quoted}({table.Quoted}) VALUES('rebuild')"
                    );
                    build.Run();
                }
                catch (SqliteException exception) when (ErrorClass.IsResult(exception.Code, fileFailed: false))
                {
                    // The next integrity check reports the problem.
                }
            }
        }
    }

    /// <summary>
    /// Finds anything that writes to this schema need but that is missing, such as a collation, a function or a valid
    /// <c>sqlite_sequence</c> table.
    /// </summary>
    /// <returns>A description; null if nothing is missing.</returns>
    internal static string? FindLacking(SqliteConnection loaded, SqlRules rules, SqlErrors errors)
    {
        foreach ((string index, string table) in ReadIndexes(loaded, rules))
        {
            int code = loaded.TryPrepare(
                Encoding.Latin1.GetBytes(Reindex(index)),
                keep: false,
                out SqliteStatement? build,
                out _
            );
            build?.Dispose();
            if (ResultCode.Primary(code) == ResultCode.Error)
            {
                return errors.UnsupportedIndex(NameOf(index, table), loaded.Message, Remedy(index, errors));
            }
        }

        // Check that sqlite_sequence has the form that SQLite expects (autoIncBegin in insert.c).
        bool isValid =
            loaded.Scalar($"SELECT count(*) {Sequences}") == "0"
                ? loaded.Scalar("SELECT 1 FROM sqlite_master WHERE type='table' AND sql LIKE '%AUTOINCREMENT%'") is null
                    || !LacksSequence(loaded)
                : loaded.Scalar(
                    $"SELECT name='sqlite_sequence' AND type='table' AND sql NOT LIKE 'CREATE VIRTUAL%' {Sequences}"
                ) == "1"
                    && loaded.Scalar(
                        $"SELECT count(*) FROM {PragmaFunctions.Qualifier(rules)}pragma_table_xinfo('sqlite_sequence')"
                    ) == "2"
                    && TableShape.RowIdOf(loaded, "sqlite_sequence", rules) is not null;
        return isValid ? null : errors.InvalidSequenceTableInLoad;
    }

    // The word AUTOINCREMENT may be part of a comment or a name, so compile an INSERT to be sure.
    private static bool LacksSequence(SqliteConnection loaded)
    {
        using SqliteStatement tables = loaded.Prepare(
            "SELECT name FROM sqlite_master WHERE type='table' AND sql LIKE '%AUTOINCREMENT%'"
        );
        while (tables.StepOrThrow())
        {
            string insert = $"INSERT INTO main.{TableShape.Quoted(RawText.Of(tables, 0))} DEFAULT VALUES";
            int code = loaded.TryPrepare(
                Encoding.Latin1.GetBytes(insert),
                keep: false,
                out SqliteStatement? prepared,
                out _
            );
            prepared?.Dispose();
            if (code == ResultCode.CorruptSequence)
            {
                return true;
            }
        }

        return false;
    }

    /// <summary>Returns the name of the index or the <c>WITHOUT ROWID</c> table in an index fault.</summary>
    internal static string NameIn(string fault)
    {
        if (fault.StartsWith(InTable, StringComparison.Ordinal))
        {
            return fault[InTable.Length..];
        }

        int imprecise = fault.IndexOf(Imprecise, StringComparison.Ordinal);
        return imprecise > 0
            ? fault[(InIndex.Length - 1)..imprecise]
            : fault[(fault.IndexOf(InIndex, StringComparison.Ordinal) + InIndex.Length)..];
    }

    // The schema qualifier keeps SQLite from reading the name as a collation.
    private static string Reindex(string index) => $"REINDEX main.{TableShape.Quoted(index)}";

    // Primary keys come first: in a WITHOUT ROWID table, the primary key index is the table itself, on which the other
    // indexes depend.
    private static string Indexes(SqlRules rules) =>
        $"""
            SELECT i.name, m.name FROM sqlite_master AS m, {PragmaFunctions.Qualifier(
                rules
            )}pragma_index_list(m.name) AS i
            WHERE m.type='table' AND m.name NOT LIKE '\_graft\_%' ESCAPE '\'
            ORDER BY m.name, i.origin='pk' DESC, i.name
            """;

    private static List<(string Index, string Table)> ReadIndexes(SqliteConnection connection, SqlRules rules)
    {
        var indexes = new List<(string, string)>();
        using SqliteStatement read = connection.Prepare(Indexes(rules));
        while (read.StepOrThrow())
        {
            indexes.Add((RawText.Of(read, 0), RawText.Of(read, 1)));
        }

        return indexes;
    }

    private static bool IsOfConstraint(string index) =>
        index.StartsWith("sqlite_autoindex_", StringComparison.OrdinalIgnoreCase);

    private static string NameOf(string index, string table) =>
        IsOfConstraint(index)
            ? $"a UNIQUE or PRIMARY KEY constraint of the table {RawText.Readable(table)}"
            : $"the index {RawText.Readable(index)}";

    private static string Remedy(string index, SqlErrors errors) =>
        IsOfConstraint(index) ? errors.RemoveConstraint : "drop the index";
}
