using System.Text;

namespace Graft.Sqlite;

/// <summary>The pragmas that clients may use. All others are fixed or specific to one node.</summary>
internal static class Pragmas
{
    // The page size is the same on all nodes, and full-text and R-tree indexes query it.
    private const string PageSize = "page_size";

    /// <summary>Pragmas whose argument is the name of a table or an index.</summary>
    private static readonly HashSet<string> OfTable = new(StringComparer.OrdinalIgnoreCase)
    {
        "table_info",
        "table_xinfo",
        "index_list",
        "index_info",
        "index_xinfo",
        "foreign_key_list",
    };

    private static readonly HashSet<string> InWrites = new(StringComparer.OrdinalIgnoreCase)
    {
        "user_version",
        "application_id",
        "defer_foreign_keys",
        "table_info",
        "table_xinfo",
        "table_list",
        "index_list",
        "index_info",
        "index_xinfo",
        "foreign_key_list",
        "foreign_key_check",
        PageSize,
    };

    /// <summary>Pragmas that a query may read but not set.</summary>
    /// <remarks>
    /// SQLAlchemy reads <c>read_uncommitted</c> when it connects, and fails if the read is rejected. Other clients read
    /// the remaining pragmas.
    /// </remarks>
    private static readonly HashSet<string> WithoutArgument = new(StringComparer.OrdinalIgnoreCase)
    {
        PageSize,
        "schema_version",
        "encoding",
        "foreign_keys",
        "journal_mode",
        "user_version",
        "application_id",
        "defer_foreign_keys",
        "read_uncommitted",
        "recursive_triggers",
        "synchronous",
        "auto_vacuum",
        "cache_size",
        "busy_timeout",
        "temp_store",
        "query_only",
    };

    /// <summary>
    /// Pragmas that control a connection's waiting, caching and file I/O, and affect no result. <c>encoding</c>,
    /// <c>page_size</c> and <c>auto_vacuum</c> apply only to a new database and have no effect on one that has tables
    /// (https://sqlite.org/pragma.html).
    /// </summary>
    private static readonly HashSet<string> OfConnection = new(StringComparer.OrdinalIgnoreCase)
    {
        "analysis_limit",
        "auto_vacuum",
        "automatic_index",
        "busy_timeout",
        "cache_size",
        "cache_spill",
        "cell_size_check",
        "checkpoint_fullfsync",
        "encoding",
        "fullfsync",
        "hard_heap_limit",
        "journal_mode",
        "journal_size_limit",
        "locking_mode",
        "mmap_size",
        PageSize,
        "read_uncommitted",
        "soft_heap_limit",
        "synchronous",
        "temp_store",
        "threads",
        "trusted_schema",
        "wal_autocheckpoint",
    };

    /// <summary>Pragmas for file or memory maintenance, which the nodes perform automatically.</summary>
    private static readonly HashSet<string> Maintenance = new(StringComparer.OrdinalIgnoreCase)
    {
        "incremental_vacuum",
        "optimize",
        "shrink_memory",
        "wal_checkpoint",
    };

    /// <summary>
    /// Pragmas that change the behavior of statements and are off. Clients can turn on only those that have a
    /// <see cref="PragmaDefinition"/>.
    /// </summary>
    private static readonly HashSet<string> Off = new(StringComparer.OrdinalIgnoreCase)
    {
        "case_sensitive_like",
        "count_changes",
        "empty_result_callbacks",
        "full_column_names",
        "ignore_check_constraints",
        "recursive_triggers",
        "reverse_unordered_selects",
    };

    /// <summary>Settings that have the same value on all nodes, so a write may read them.</summary>
    private static readonly HashSet<string> Fixed = new(StringComparer.OrdinalIgnoreCase)
    {
        "auto_vacuum",
        "busy_timeout",
        "cache_size",
        "encoding",
        "journal_mode",
        "legacy_alter_table",
        "read_uncommitted",
        "recursive_triggers",
        "synchronous",
        "temp_store",
    };

    /// <summary>
    /// The remaining settings that SQLite can report. Drivers read them when they connect: the Java driver reads
    /// <c>writable_schema</c> to find out whether the database is writable.
    /// </summary>
    private static readonly HashSet<string> OtherSettings = new(StringComparer.OrdinalIgnoreCase)
    {
        "analysis_limit",
        "automatic_index",
        "cache_spill",
        "cell_size_check",
        "checkpoint_fullfsync",
        "count_changes",
        "empty_result_callbacks",
        "full_column_names",
        "fullfsync",
        "ignore_check_constraints",
        "journal_size_limit",
        "legacy_alter_table",
        "legacy_file_format",
        "locking_mode",
        "max_page_count",
        "mmap_size",
        "reverse_unordered_selects",
        "secure_delete",
        "short_column_names",
        "threads",
        "trusted_schema",
        "wal_autocheckpoint",
        "writable_schema",
    };

    private static readonly HashSet<string> InReads = new(
        [.. InWrites, .. WithoutArgument, .. OtherSettings],
        StringComparer.OrdinalIgnoreCase
    )
    {
        "page_count",
        "freelist_count",
        "integrity_check",
        "quick_check",
        "compile_options",
        "function_list",
        "collation_list",
        "module_list",
        "database_list",
        "data_version",
    };

    /// <summary>
    /// Pragmas that describe the database file or the library, which are the same on all nodes under effects
    /// replication.
    /// </summary>
    private static readonly HashSet<string> OfFile = new(StringComparer.OrdinalIgnoreCase)
    {
        "collation_list",
        "compile_options",
        "database_list",
        "freelist_count",
        "function_list",
        "module_list",
        "page_count",
        "schema_version",
    };

    /// <summary>Whether a write may read the pragma under effects replication, but not otherwise.</summary>
    internal static bool NeedsEffects(ReadOnlySpan<byte> name, bool hasArgument)
    {
        // The executor and the fork of a transaction have different values for the two exceptions.
        string text = Encoding.UTF8.GetString(name);
        return !hasArgument
            && (OfFile.Contains(text) || OtherSettings.Contains(text))
            && NameText.Fold(text) is not ("journal_size_limit" or "locking_mode");
    }

    /// <summary>
    /// Whether the pragma describes an internal table or one of its indexes. These are treated like missing tables, for
    /// which the pragma returns no rows.
    /// </summary>
    internal static bool DescribesInternal(ReadOnlySpan<byte> name, ReadOnlySpan<byte> argument) =>
        (OwnNames.IsOurs(argument) || OwnNames.IsOurIndex(argument)) && OfTable.Contains(Encoding.UTF8.GetString(name));

    internal static bool IsForWrites(ReadOnlySpan<byte> name, bool hasArgument)
    {
        string text = Encoding.UTF8.GetString(name);
        return InWrites.Contains(text) && !(hasArgument && PageSize.Equals(text, StringComparison.OrdinalIgnoreCase));
    }

    /// <summary>
    /// Whether the pragma is one of the settings that any account may read in a query, because they reveal nothing
    /// about any table.
    /// </summary>
    internal static bool IsSetting(ReadOnlySpan<byte> name) => WithoutArgument.Contains(Encoding.UTF8.GetString(name));

    /// <summary>Whether the pragma changes what indexes contain or which rows the constraints accept.</summary>
    internal static bool CanInvalidateData(ReadOnlySpan<byte> name, ReadOnlySpan<byte> argument) =>
        !argument.IsEmpty
        && (OwnNames.Is(name, "case_sensitive_like"u8) || OwnNames.Is(name, "ignore_check_constraints"u8));

    /// <summary>Whether the pragma disables foreign key enforcement.</summary>
    internal static bool TurnsOffForeignKeys(ReadOnlySpan<byte> name, ReadOnlySpan<byte> argument) =>
        OwnNames.Is(name, "foreign_keys"u8) && IsOff(argument);

    /// <summary>Whether the pragma enables foreign key enforcement.</summary>
    internal static bool TurnsOnForeignKeys(ReadOnlySpan<byte> name, ReadOnlySpan<byte> argument) =>
        OwnNames.Is(name, "foreign_keys"u8) && IsOn(argument);

    internal static bool IsOn(ReadOnlySpan<byte> argument) =>
        OwnNames.Is(argument, "on"u8)
        || OwnNames.Is(argument, "1"u8)
        || OwnNames.Is(argument, "true"u8)
        || OwnNames.Is(argument, "yes"u8);

    internal static bool IsOff(ReadOnlySpan<byte> argument) =>
        OwnNames.Is(argument, "off"u8)
        || OwnNames.Is(argument, "0"u8)
        || OwnNames.Is(argument, "false"u8)
        || OwnNames.Is(argument, "no"u8);

    /// <summary>
    /// Whether the pragma is a no-op here: it affects no result, or the setting already has that value.
    /// </summary>
    internal static bool ChangesNothing(ReadOnlySpan<byte> name, ReadOnlySpan<byte> argument)
    {
        string text = Encoding.UTF8.GetString(name);
        return Maintenance.Contains(text)
            || (!argument.IsEmpty && OfConnection.Contains(text))
            || (Off.Contains(text) && IsOff(argument))
            || (OwnNames.Is(name, "short_column_names"u8) && IsOn(argument));
    }

    /// <summary>
    /// Whether the pragma is <c>journal_mode=WAL</c>. Applications check the returned mode, and running the pragma
    /// changes nothing because the database is already in WAL mode.
    /// </summary>
    internal static bool RequestsWal(ReadOnlySpan<byte> name, ReadOnlySpan<byte> argument) =>
        OwnNames.Is(name, "journal_mode"u8) && OwnNames.Is(argument, "wal"u8);

    /// <summary>Whether a write may read the pragma's value, which is the same on all nodes.</summary>
    internal static bool IsFixed(ReadOnlySpan<byte> name) => Fixed.Contains(Encoding.UTF8.GetString(name));

    internal static bool IsForReads(ReadOnlySpan<byte> name, bool hasArgument)
    {
        string text = Encoding.UTF8.GetString(name);
        return InReads.Contains(text)
            && !(hasArgument && (WithoutArgument.Contains(text) || OtherSettings.Contains(text)));
    }
}
