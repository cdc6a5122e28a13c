using System.Buffers;
using System.Text;
using System.Text.Unicode;

namespace Graft.Sqlite;

/// <summary>
/// A standalone SQLite file that no node manages, such as a backup or a database to be loaded into a cluster. Use from
/// one thread at a time.
/// </summary>
/// <remarks>The file, its WAL and its rollback journal are only read.</remarks>
internal sealed class DatabaseFile : IDisposable
{
    private const int ChunkBytes = 64 * 1024;

    // A database that an earlier rule set loaded may contain values of the wrong type. Its backups must keep working.
    private static readonly SqlRules BackupRules = RuleSets.Newest with { ChecksAllValueTypes = false };

    private readonly SqliteConnection _connection;

    private DatabaseFile(SqliteConnection connection) => _connection = connection;

    /// <summary>
    /// Gets whether the database is in WAL mode. If so, the latest writes may be in a separate WAL file, and a copy of
    /// the main file alone may lack them.
    /// </summary>
    public bool HasWal => Wrap(() => _connection.Scalar("PRAGMA journal_mode")) == "wal";

    /// <summary>Opens an existing file.</summary>
    /// <param name="path">The path of the file.</param>
    /// <param name="library">
    /// The SQLite library to use, as in <see cref="SqliteOptions.Library"/>. An older version cannot read every
    /// database written by a newer one.
    /// </param>
    /// <exception cref="DatabaseFileException">The file is not a database or cannot be opened.</exception>
    public static DatabaseFile Open(string path, string? library = null)
    {
        ArgumentException.ThrowIfNullOrEmpty(path);
        SqliteConnection? connection = null;
        try
        {
            connection = SourceDatabase.Open(SqliteLibrary.Load(library), path);
            DjangoFunctions.Register(connection);

            // Don't trust a foreign schema to call functions. The SELECT parses the schema.
            connection.Execute("PRAGMA trusted_schema=OFF; PRAGMA query_only=ON; SELECT count(*) FROM sqlite_master");
            return new DatabaseFile(connection);
        }
        catch (Exception failed) when (failed is SqliteException or SqliteLibraryException)
        {
            connection?.Dispose();
            throw new DatabaseFileException(failed.Message, failed);
        }
    }

    /// <summary>Creates a database from an SQL script, such as one written by <see cref="Dump"/>.</summary>
    /// <param name="path">The file to create, which must not exist yet.</param>
    /// <param name="sql">The statements. They do not need to be wrapped in a transaction.</param>
    /// <param name="library">The SQLite library to use, as in <see cref="SqliteOptions.Library"/>.</param>
    /// <exception cref="DatabaseFileException">
    /// A statement failed. The partially written file is left in place.
    /// </exception>
    public static void Make(string path, string sql, string? library = null)
    {
        ArgumentNullException.ThrowIfNull(sql);
        using var text = new StringReader(sql);
        Make(path, text, library);
    }

    /// <summary>Creates a database from an SQL script of any length, running the statements as they are read.</summary>
    /// <param name="path">The file to create, which must not exist yet.</param>
    /// <param name="sql">The statements.</param>
    /// <param name="library">The SQLite library to use, as in <see cref="SqliteOptions.Library"/>.</param>
    /// <exception cref="DatabaseFileException">
    /// A statement failed. The partially written file is left in place.
    /// </exception>
    public static void Make(string path, TextReader sql, string? library = null) =>
        Make(path, sql, library, SqlTimeZone.Utc);

    /// <summary>
    /// Creates a database from an SQL script of any length, using the given time zone for local time.
    /// </summary>
    /// <param name="path">The file to create, which must not exist yet.</param>
    /// <param name="sql">The statements.</param>
    /// <param name="library">The SQLite library to use, as in <see cref="SqliteOptions.Library"/>.</param>
    /// <param name="timeZone">The time zone for <c>'localtime'</c>.</param>
    /// <returns>Whether any statement used local time. If not, every time zone produces the same database.</returns>
    /// <exception cref="DatabaseFileException">
    /// A statement failed. The partially written file is left in place.
    /// </exception>
    public static bool Make(string path, TextReader sql, string? library, SqlTimeZone timeZone) =>
        Make(path, sql, library, timeZone, new DumpCounters());

    internal static bool Make(
        string path,
        TextReader sql,
        string? library,
        SqlTimeZone timeZone,
        DumpCounters counters,
        ExtensionSet? extensions = null
    )
    {
        ArgumentNullException.ThrowIfNull(timeZone);
        ArgumentException.ThrowIfNullOrEmpty(path);
        ArgumentNullException.ThrowIfNull(sql);
        try
        {
            using SqliteConnection connection = SqliteConnection.Open(
                SqliteLibrary.Load(library),
                Path.GetFullPath(path),
                OpenFlags.ReadWrite | OpenFlags.Create | OpenFlags.NoMutex,
                vfs: null
            );

            // Without a journal, ROLLBACK is undefined (https://sqlite.org/pragma.html#pragma_journal_mode), and a dump
            // of a corrupt database ends with one.
            connection.Execute("PRAGMA journal_mode=MEMORY; PRAGMA synchronous=OFF");

            // Scripts are written for the sqlite3 shell, where foreign keys are off by default. An export of Cloudflare
            // D1 doesn't turn them off, and may fill a table before it creates the referenced table.
            connection.Execute("PRAGMA foreign_keys=OFF");
            connection.TimeZone = timeZone;
            DjangoFunctions.Register(connection);
            extensions?.AddTo(connection);
            using var vectors = new VectorSearch(connection);
            using var uuids = new UuidFunctions(connection);
            var statements = new StatementReader(sql);
            for (ReadOnlySpan<byte> statement = statements.Next(); !statement.IsEmpty; statement = statements.Next())
            {
                connection.Execute(
                    counters.Rewrite(statement) ?? VectorIndexSql.Translate(connection, statement) ?? statement
                );
            }

            if (!connection.IsAutocommit || counters.Damage is not null)
            {
                throw new DatabaseFileException(
                    counters.Damage
                        ?? "the SQL script begins a transaction but never commits it; the script may be truncated"
                );
            }

            LibsqlIndexes.ConvertAndShrink(connection);
            return connection.HasUsedLocalTime;
        }
        catch (Exception failed) when (failed is SqliteException or SqliteLibraryException)
        {
            throw new DatabaseFileException(failed.Message, failed);
        }
    }

    /// <summary>
    /// Runs a full integrity check, including indexes. Returns the first problem found, or null if there is none.
    /// </summary>
    /// <remarks>Skips a table if the expression of an index or generated column fails, or needs an extension.</remarks>
    /// <exception cref="DatabaseFileException">The file could not be read, or SQLite ended the check early.</exception>
    public string? FindFault()
    {
        CheckResult result = Check(lacksCollation: false, out _);
        return result.WhyIncomplete is { } reason ? throw new DatabaseFileException(reason) : result.Fault;
    }

    /// <summary>Runs the full check, and separates the faults that a missing collation may cause.</summary>
    /// <param name="lacksCollation">
    /// Whether a missing extension replaces a collation. If so, any index may seem inconsistent: the collation may be
    /// <c>BINARY</c>, or be used in an index's expression or <c>WHERE</c> clause. If that is unknown (null), only
    /// indexes with a <c>NOCASE</c> or <c>RTRIM</c> key may be inconsistent.
    /// </param>
    /// <param name="undecided">The first fault, if it concerns an index and a collation may be missing.</param>
    internal CheckResult Check(bool? lacksCollation, out string? undecided)
    {
        CheckResult full = Wrap(() => IntegrityCheck.Verdict(_connection, "integrity_check", BackupRules));
        undecided = full.Fault is { } fault && lacksCollation != false && IndexRepair.IsOfIndex(fault) ? fault : null;
        if (undecided is null)
        {
            return full;
        }

        CheckResult quick = Wrap(() => IntegrityCheck.Verdict(_connection, "quick_check", BackupRules));
        return quick.Fault is null && lacksCollation is null
            ? Wrap(() => IntegrityCheck.VerdictExceptCollated(_connection))
            : quick;
    }

    /// <inheritdoc cref="IntegrityCheck.HasOwnOrder" path="/summary"/>
    internal bool HasOwnOrder() => Wrap(() => IntegrityCheck.HasOwnOrder(_connection));

    /// <summary>
    /// Returns the error with which nodes of this release would reject the file in
    /// <see cref="SqliteDatabase.LoadAsync"/>, or null if they would accept it. Inconsistent indexes are also reported,
    /// although a load first tries to rebuild them.
    /// </summary>
    /// <exception cref="DatabaseFileException">The file could not be read completely.</exception>
    public string? FindRefusal() => Wrap(() => LoadedDatabase.Refuse(_connection, RuleSets.Newest));

    /// <summary>
    /// Returns descriptions of the foreign key violations. Violations don't prevent nodes from loading the database.
    /// </summary>
    /// <exception cref="DatabaseFileException">The file could not be read completely.</exception>
    public IReadOnlyList<string> FindBrokenKeys() => Wrap(() => BrokenKeys.Find(_connection));

    /// <summary>
    /// Returns the tables with their row counts, sorted by name. The shadow tables of virtual tables are excluded.
    /// </summary>
    /// <exception cref="DatabaseFileException">The file could not be read.</exception>
    /// <remarks>A virtual table whose source table was dropped is reported with zero rows.</remarks>
    public IReadOnlyList<DatabaseTable> CountRows() =>
        Wrap(() =>
            DumpedTable
                .ReadAll(_connection)
                .Select(table => new DatabaseTable(RawText.Readable(table.Name), RowsOf(table)))
                .OrderBy(static table => table.Name, StringComparer.Ordinal)
                .ToArray()
        );

    /// <summary>
    /// Copies a consistent snapshot of the database, including the contents of its WAL. Unless the database is in WAL
    /// mode, other applications' writes wait for the copy.
    /// </summary>
    /// <remarks>
    /// Indexes that are inconsistent with their tables are rebuilt in the copy where possible, and libSQL's vector
    /// indexes are converted.
    /// </remarks>
    /// <param name="path">The file to create, which must not exist yet.</param>
    /// <exception cref="DatabaseFileException">
    /// The database could not be read, or the copy could not be written.
    /// </exception>
    public void CopyTo(string path) => CopyTo(path, warnings: null);

    /// <summary>Adds extensions, for the checks and copies that follow.</summary>
    internal void Use(ExtensionSet extensions) => extensions.AddTo(_connection);

    /// <inheritdoc cref="BuiltInNames.FindOtherNeeds"/>
    internal List<SchemaNeed> FindNeeds() => Wrap(() => BuiltInNames.FindOtherNeeds(_connection));

    /// <summary>Copies the database, and adds a warning for each index that had to be rebuilt.</summary>
    internal void CopyTo(string path, List<string>? warnings) =>
        Wrap(() =>
        {
            using SqliteConnection copy = SqliteConnection.Open(
                _connection.Library,
                Path.GetFullPath(path),
                OpenFlags.ReadWrite | OpenFlags.Create | OpenFlags.NoMutex,
                vfs: null
            );

            // Hold a read transaction so that other connections' commits do not restart the copy.
            _connection.Execute("BEGIN; SELECT count(*) FROM sqlite_master");
            try
            {
                DatabaseCopy.Copy(_connection, copy, CancellationToken.None);
            }
            finally
            {
                _connection.Execute("COMMIT");
            }

            copy.Execute("PRAGMA journal_mode=DELETE");
            try
            {
                DjangoFunctions.Register(copy);
                _connection.Extensions.AddTo(copy);
                LibsqlIndexes.ConvertAndShrink(copy);
                IndexRepair.FindReason(copy, RuleSets.Newest, SqlErrors.Standard, builds: true, out _, warnings);
            }
            catch (SqliteException exception) when (!ErrorClass.IsNodeLocal(exception.Code))
            {
                // A later check of the copy reports this error.
            }

            return true;
        });

    /// <summary>
    /// Writes the database as SQL: tables and their rows, with parent tables before their children, followed by
    /// indexes, views and triggers.
    /// </summary>
    /// <param name="output">Receives the SQL.</param>
    /// <param name="tables">
    /// The tables to dump, with their indexes and triggers. If empty, everything is dumped.
    /// </param>
    /// <returns>Descriptions of the data that was omitted because SQL cannot represent it.</returns>
    /// <exception cref="ArgumentException">A requested table does not exist.</exception>
    /// <exception cref="DatabaseFileException">The file could not be read. The output is incomplete.</exception>
    public IReadOnlyList<string> Dump(TextWriter output, IReadOnlyCollection<string> tables)
    {
        ArgumentNullException.ThrowIfNull(output);
        ArgumentNullException.ThrowIfNull(tables);
        return Wrap(() =>
        {
            var text = new ArrayBufferWriter<byte>(ChunkBytes);
            var dump = new SqlDump(_connection, tables, text);
            if (dump.FindUnknown() is { } unknown)
            {
                string known = string.Join(
                    ", ",
                    DumpedTable.ReadAll(_connection).Select(static table => RawText.Readable(table.Name))
                );
                throw new ArgumentException($"no such table: '{unknown}'; available tables: {known}", nameof(tables));
            }

            bool isReplaced = false;
            var characters = new ArrayBufferWriter<char>();
            using IEnumerator<bool> statements = dump.Write().GetEnumerator();
            for (bool hasMore = true; hasMore; text.ResetWrittenCount())
            {
                while ((hasMore = statements.MoveNext()) && text.WrittenCount < ChunkBytes) { }

                // Each chunk ends at a statement boundary, so no character is split.
                isReplaced |= !Utf8.IsValid(text.WrittenSpan);
                Encoding.UTF8.GetChars(text.WrittenSpan, characters);
                output.Write(characters.WrittenSpan);
                characters.ResetWrittenCount();
            }

            return (IReadOnlyList<string>)(
                isReplaced
                    ? ["bytes in the schema that aren't valid UTF-8 (replaced with U+FFFD); row data is unaffected"]
                    : []
            );
        });
    }

    /// <inheritdoc/>
    public void Dispose() => _connection.Dispose();

    private long RowsOf(DumpedTable table)
    {
        try
        {
            string rows = table is { Virtual.IsOfExtension: true, Storage.Count: > 0 }
                ? TableShape.Quoted($"{table.Name}_rowids")
                : table.Quoted;
            using SqliteStatement count = RawText.Prepare(_connection, $"SELECT count(*) FROM main.{rows}");
            return count.StepOrThrow() ? count.Integer(0) : 0;
        }
        catch (SqliteException failed)
            when (table.Virtual is not null && ResultCode.Primary(failed.Code) == ResultCode.Error)
        {
            return 0;
        }
    }

    private static T Wrap<T>(Func<T> operation)
    {
        try
        {
            return operation();
        }
        catch (SqliteException failed)
        {
            throw new DatabaseFileException(failed.Message, failed);
        }
    }
}
