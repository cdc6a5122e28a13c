using System.Text;

namespace Graft.Sqlite;

/// <summary>Runs integrity checks on a database.</summary>
internal static class IntegrityCheck
{
    // SQLite stops after this many faults, including those that are ignored here. The pragma's argument is either
    // another limit or a table, never both (https://sqlite.org/pragma.html#pragma_integrity_check).
    private const int DefaultLimit = 100;

    // The indexes (i) with a NOCASE or RTRIM key, and their tables (m). Every index of a WITHOUT ROWID table includes
    // the primary key's columns (https://sqlite.org/pragma.html#pragma_index_xinfo).
    private const string CollatedIndexes =
        "FROM sqlite_master AS m, temp.pragma_index_list(m.name, 'main') AS i, "
        + "temp.pragma_index_xinfo(i.name, 'main') AS x "
        + "WHERE m.type='table' AND m.rootpage>0 AND lower(x.coll) IN ('nocase', 'rtrim')";

    /// <summary>Finds the first problem.</summary>
    /// <remarks>
    /// Constraint violations do not count as corruption, because before SQLite 3.37 <c>ADD COLUMN</c> could introduce
    /// them. <c>CHECK</c> constraints are not evaluated at all, because they may be random and nodes would then
    /// disagree. A full-text index that does not match its content is not corruption either, although newer SQLite
    /// versions report the mismatch: any user can cause one by changing the <c>content=…</c> table without updating the
    /// index. Nor is a value of the wrong type, which plain SQL can store: <c>INSERT … SELECT *</c> copies an
    /// <c>ANY</c> column of a <c>STRICT</c> table into a <c>BLOB</c> column unchecked (xferOptimization in insert.c).
    /// </remarks>
    /// <param name="connection">The database.</param>
    /// <param name="check">The pragma to run. The quick check does not compare indexes with their tables.</param>
    /// <param name="imported">
    /// For an imported database, the rule set: a mismatched full-text index then also counts if it stores its own
    /// content, and all pages are checked (<see cref="PageCheck"/>).
    /// </param>
    /// <param name="rules">
    /// The rule set that decides which faults count, or null for a node's own data. Defaults to
    /// <paramref name="imported"/>.
    /// </param>
    /// <exception cref="SqliteException">The check could not be run.</exception>
    internal static CheckResult Verdict(
        SqliteConnection connection,
        string check = "quick_check",
        SqlRules? imported = null,
        SqlRules? rules = null
    ) => FaultsOf(connection, check, imported, rules ?? imported, IgnoredBy(rules ?? imported), maxFaults: 1);

    /// <summary>
    /// Returns the first problem that SQL rule sets 1 and 2 find in a loaded database. This behavior must not change.
    /// </summary>
    /// <param name="connection">The database.</param>
    /// <param name="opensAll">
    /// Whether a virtual table that cannot be opened fails the check with SQLite's error.
    /// </param>
    /// <exception cref="SqliteException">
    /// The check could not be run, or a column's expression failed for a row.
    /// </exception>
    internal static string? EarlierVerdict(SqliteConnection connection, bool opensAll) =>
        FaultsOfTables(
            connection,
            "quick_check",
            imported: null,
            opensAll,
            computesAll: true,
            continues: false,
            maxFaults: 1
        ).Fault;

    /// <summary>Finds as many problems as SQLite reports in one run, including those in indexes.</summary>
    /// <param name="connection">The database.</param>
    /// <param name="imported">See <see cref="Verdict"/>.</param>
    /// <param name="rules">
    /// The rule set, if an entry's result depends on a check of a node's own data
    /// (<see cref="SqlRules.ChecksPastIgnoredFaults"/>).
    /// </param>
    /// <inheritdoc cref="Verdict" path="/exception"/>
    internal static CheckResult Faults(
        SqliteConnection connection,
        SqlRules? imported = null,
        SqlRules? rules = null
    ) =>
        FaultsOf(
            connection,
            "integrity_check",
            imported,
            rules ?? imported,
            IgnoredBy(imported),
            maxFaults: int.MaxValue
        );

    /// <summary>
    /// Whether all indexes with a <c>NOCASE</c> or <c>RTRIM</c> key are sorted as this connection would sort them.
    /// False if such an index can't be checked.
    /// </summary>
    /// <remarks><c>VACUUM</c> keeps the order of indexes with only <c>BINARY</c> keys (xferOptimization).</remarks>
    /// <inheritdoc cref="Verdict" path="/exception"/>
    internal static bool HasOwnOrder(SqliteConnection connection)
    {
        connection.Execute("PRAGMA ignore_check_constraints=ON");
        try
        {
            return TableShape
                .Column(connection, $"SELECT DISTINCT m.name {CollatedIndexes}")
                .All(table =>
                    Read(connection, $"integrity_check({TableShape.Quoted(table)})", null, 1, IsTypeFault)
                        is ([], false)
                );
        }
        catch (SqliteException failed) when (ResultCode.Primary(failed.Code) == ResultCode.Error)
        {
            return false;
        }
        finally
        {
            connection.Execute("PRAGMA ignore_check_constraints=OFF");
        }
    }

    /// <summary>
    /// Finds the first problem that doesn't concern an index or primary key with a <c>NOCASE</c> or <c>RTRIM</c> key.
    /// </summary>
    /// <inheritdoc cref="Verdict" path="/exception"/>
    internal static CheckResult VerdictExceptCollated(SqliteConnection connection)
    {
        // The primary key of a WITHOUT ROWID table has no row in the schema, and is reported by the table's name.
        const string Names = "SELECT CASE WHEN i.name IN (SELECT name FROM sqlite_master) THEN i.name ELSE m.name END ";
        var collated = TableShape.Column(connection, Names + CollatedIndexes).ToHashSet(StringComparer.Ordinal);
        return FaultsOfTables(
            connection,
            "integrity_check",
            imported: null,
            opensAll: false,
            computesAll: false,
            continues: true,
            maxFaults: 1,
            fault =>
                IgnoredBy(RuleSets.Newest)(fault)
                || (IndexRepair.IsOfIndex(fault) && collated.Contains(IndexRepair.NameIn(fault)))
        );
    }

    /// <summary>Whether a line of output concerns a full-text index.</summary>
    /// <remarks>
    /// The messages are "malformed inverted index for FTS4 table main.NAME" and "unable to validate the …: reason".
    /// Since SQLite 3.51 they look like "fts5: checksum mismatch for table "NAME"".
    /// </remarks>
    internal static bool IsFullTextFault(string fault) =>
        fault.Contains(" inverted index for FTS", StringComparison.Ordinal)
        || fault.StartsWith("fts5: ", StringComparison.Ordinal);

    /// <summary>Whether a line about a full-text index concerns the given table.</summary>
    internal static bool IsFullTextFault(string fault, DumpedTable table) =>
        $"{fault}:".Contains($" table main.{RawText.Readable(table.Name)}:", StringComparison.Ordinal)
        || fault.EndsWith($" table \"{RawText.Readable(table.Name)}\"", StringComparison.Ordinal);

    // All nodes may share a value of the wrong type, so none may discard its data because of one. A load accepts only
    // what plain SQL can store, because an UPDATE converts other values in the table but not in its indexes.
    private static Predicate<string> IgnoredBy(SqlRules? load) =>
        load is null
            ? IsTypeFault
            : fault => load.LoadsMistypedBlobs && fault.StartsWith("non-BLOB value in ", StringComparison.Ordinal);

    private static CheckResult FaultsOf(
        SqliteConnection connection,
        string check,
        SqlRules? imported,
        SqlRules? rules,
        Predicate<string> ignores,
        int maxFaults
    )
    {
        CheckResult result = FaultsOfTables(
            connection,
            check,
            imported,
            opensAll: false,
            computesAll: false,
            continues: rules?.ChecksPastIgnoredFaults ?? true,
            maxFaults,
            ignores,
            checksAllTypes: rules?.ChecksAllValueTypes == true
        );
        return
            imported is not null
            && result.Faults.Count < maxFaults
            && PageCheck.FindMissed(connection, imported) is { } missed
            ? new([.. result.Faults, missed])
            : result;
    }

    // Unless the check continues, it treats SQLite's limit as the end of the database, as rule sets 1 to 6 do.
    private static CheckResult FaultsOfTables(
        SqliteConnection connection,
        string check,
        SqlRules? imported,
        bool opensAll,
        bool computesAll,
        bool continues,
        int maxFaults,
        Predicate<string>? ignores = null,
        bool checksAllTypes = false
    )
    {
        // Rule set 7 accepts values of the wrong type where rule sets 1 to 6 didn't look.
        Predicate<string> ignoresLater = fault =>
            (!checksAllTypes && IsTypeFault(fault)) || ignores?.Invoke(fault) == true;
        connection.Execute("PRAGMA ignore_check_constraints=ON");
        try
        {
            // The first run keeps the limit, because SQLite joins all faults of the B-trees into a single line.
            (List<string> faults, bool isAtLimit) = Read(connection, check, imported, maxFaults, ignores);
            if (continues && isAtLimit && faults.Count == 0)
            {
                int count = Math.Min(maxFaults, DefaultLimit);
                faults = Read(connection, $"{check}({int.MaxValue})", imported, count, ignoresLater).Faults;
            }

            return new(faults);
        }
        catch (SqliteException exception) when (!opensAll && ResultCode.Primary(exception.Code) == ResultCode.Error)
        {
            // Since SQLite 3.44 the pragma opens all virtual tables, and an FTS4 index cannot be opened if the table
            // that defines the index's columns was dropped. So check the other tables one at a time. Rule sets 1 to 6
            // skip names that start with a digit, which older SQLite versions parse as the error limit.
            string tables =
                "SELECT name FROM sqlite_master WHERE type='table' AND rootpage>0 "
                + (continues ? "" : "AND name NOT GLOB '[0-9]*' ")
                + "UNION ALL SELECT 'sqlite_master'";
            List<string> faults = [];
            List<(string Table, string Error)> skipped = [];
            string? unfinished = null;
            foreach (string table in TableShape.Column(connection, tables).TakeWhile(_ => faults.Count < maxFaults))
            {
                try
                {
                    string pragma = $"{check}({TableShape.Quoted(table)})";
                    Predicate<string>? ignored = table is [>= '0' and <= '9', ..] ? ignoresLater : ignores;
                    (List<string> found, bool isAtLimit) = Read(connection, pragma, imported, maxFaults, ignored);
                    faults.AddRange(found.Take(maxFaults - faults.Count));
                    unfinished ??= isAtLimit ? table : null;
                }
                catch (SqliteException failed)
                    when (!computesAll && ResultCode.Primary(failed.Code) == ResultCode.Error)
                {
                    // The check evaluates the expressions of generated columns and indexes. One may need an extension,
                    // or fail for a row, as json_type(a, 'no path') does. Neither is corruption.
                    skipped.Add((table, failed.Message));
                }
            }

            return new(
                faults,
                continues && faults.Count == 0 && unfinished is not null
                    ? $"SQLite's check of the table {unfinished} stops after {DefaultLimit} findings that needn't be "
                        + "corruption, such as NULLs in a NOT NULL column, and its check of the whole database fails: "
                        + exception.Message
                    : null
            )
            {
                Skipped = skipped,
            };
        }
        finally
        {
            connection.Execute("PRAGMA ignore_check_constraints=OFF");
        }
    }

    // The messages are "NUMERIC value in T.C", "TEXT value in T.C" and, for STRICT tables, "non-TYPE value in T.C".
    private static bool IsTypeFault(string fault) =>
        fault.Split(' ', 4) is [var type, "value", "in", _]
        && (type is "NUMERIC" or "TEXT" || type.StartsWith("non-", StringComparison.Ordinal));

    private static (List<string> Faults, bool IsAtLimit) Read(
        SqliteConnection connection,
        string check,
        SqlRules? imported,
        int maxFaults,
        Predicate<string>? ignores = null
    )
    {
        // After 3.53.4, quick_check also checks the order of primary keys (commit 67a23f5ce7 in SQLite's Git mirror).
        // The callers of the quick check may lack the collation that defines this order.
        bool isQuick = check.StartsWith("quick_check", StringComparison.Ordinal);
        var faults = new List<string>();
        long lineCount = 0;
        var reads = ReadErrorWatch.Start();
        try
        {
            using SqliteStatement lines = connection.Prepare($"PRAGMA {check}");
            while (faults.Count < maxFaults && lines.StepOrThrow())
            {
                lineCount++;
                string line = Encoding.UTF8.GetString(lines.Bytes(0));
                if (
                    line != "ok"
                    && !line.StartsWith("NULL value in ", StringComparison.Ordinal)
                    && !(isQuick && line.StartsWith(IndexRepair.InTable, StringComparison.Ordinal))
                    && ignores?.Invoke(line) != true
                    && (!IsFullTextFault(line) || (imported is not null && IsMismatch(connection, line, imported)))
                )
                {
                    faults.Add(line);
                }
            }
        }
        catch (SqliteException) when (reads.HasFailed)
        {
            // A read has failed. That is reported as a read error below, regardless of SQLite's error code.
        }

        // A failed read is not evidence that the file is corrupt.
        reads.ThrowIfFailed();
        return (faults, lineCount >= DefaultLimit);
    }

    // Whether a line about a full-text index shows that the index differs from the content that it stores. An ordinary
    // SQL error during the check, such as an unknown function, shows nothing about the file. Neither does a mismatch
    // with compressed content, because the user's uncompress function need not return the original text.
    private static bool IsMismatch(SqliteConnection connection, string line, SqlRules rules) =>
        !(rules.LoadsUncheckableIndexes && line.EndsWith(": SQL logic error", StringComparison.Ordinal))
        && !DumpedTable
            .ReadAll(connection)
            .Exists(table =>
                table.Virtual is { } index
                && (index.Content is not null || (rules.LoadsUncheckableIndexes && index.IsCompressed))
                && IsFullTextFault(line, table)
            );
}
