using System.Runtime.InteropServices;
using System.Text;

namespace Graft.Sqlite;

/// <summary>A loaded SQLite library, with one function pointer field for each function that Graft uses.</summary>
/// <remarks>
/// A process may need two libraries at once, which <c>DllImport</c> cannot provide. <c>db_config</c> and
/// <c>test_control</c> are variadic in C. On Apple arm64, variadic arguments are passed on the stack, so there they are
/// declared with padding arguments that fill the registers.
/// </remarks>
internal sealed unsafe class SqliteLibrary
{
    /// <summary>SQLITE_TRANSIENT, which makes SQLite copy a bound value immediately.</summary>
    internal const nint Transient = -1;

    internal readonly delegate* unmanaged[Cdecl]<byte*, nint*, int, byte*, int> OpenV2;
    internal readonly delegate* unmanaged[Cdecl]<nint, int> CloseV2;
    internal readonly delegate* unmanaged[Cdecl]<nint, int, int> ExtendedResultCodes;
    internal readonly delegate* unmanaged[Cdecl]<nint, int> ExtendedErrorCode;
    internal readonly delegate* unmanaged[Cdecl]<nint, byte*> ErrorMessage;
    internal readonly delegate* unmanaged[Cdecl]<int, byte*> ErrorText;
    internal readonly delegate* unmanaged[Cdecl]<nint, byte*, byte*> DatabaseFileName;
    internal readonly delegate* unmanaged[Cdecl]<nint, byte*, int, uint, nint*, byte**, int> PrepareV3;
    internal readonly delegate* unmanaged[Cdecl]<nint, int> Step;
    internal readonly delegate* unmanaged[Cdecl]<nint, int> Reset;
    internal readonly delegate* unmanaged[Cdecl]<nint, int> ClearBindings;
    internal readonly delegate* unmanaged[Cdecl]<nint, int> FinalizeStatement;
    internal readonly delegate* unmanaged[Cdecl]<nint, int, int, int> StatementStatus;
    internal readonly delegate* unmanaged[Cdecl]<nint, int> IsReadOnly;
    internal readonly delegate* unmanaged[Cdecl]<int, byte*> Allocate;
    internal readonly delegate* unmanaged[Cdecl]<nint, int> IsExplain;
    internal readonly delegate* unmanaged[Cdecl]<nint, int> ParameterCount;
    internal readonly delegate* unmanaged[Cdecl]<nint, int, byte*> ParameterName;
    internal readonly delegate* unmanaged[Cdecl]<nint, int, long, int> BindInt64;
    internal readonly delegate* unmanaged[Cdecl]<nint, int, double, int> BindDouble;
    internal readonly delegate* unmanaged[Cdecl]<nint, int, int> BindNull;
    internal readonly delegate* unmanaged[Cdecl]<nint, int, byte*, int, nint, int> BindText;
    internal readonly delegate* unmanaged[Cdecl]<nint, int, byte*, int, nint, int> BindBlob;
    internal readonly delegate* unmanaged[Cdecl]<nint, int, int, int> BindZeroBlob;
    internal readonly delegate* unmanaged[Cdecl]<nint, byte*> StatementText;
    internal readonly delegate* unmanaged[Cdecl]<nint, int> ColumnCount;
    internal readonly delegate* unmanaged[Cdecl]<nint, int, byte*> ColumnName;
    internal readonly delegate* unmanaged[Cdecl]<nint, int, byte*> ColumnDeclaredType;
    internal readonly delegate* unmanaged[Cdecl]<nint, int, byte*> ColumnTable;
    internal readonly delegate* unmanaged[Cdecl]<nint, int, int> ColumnType;
    internal readonly delegate* unmanaged[Cdecl]<nint, int, long> ColumnInt64;
    internal readonly delegate* unmanaged[Cdecl]<nint, int, double> ColumnDouble;
    internal readonly delegate* unmanaged[Cdecl]<nint, int, byte*> ColumnText;
    internal readonly delegate* unmanaged[Cdecl]<nint, int, byte*> ColumnBlob;
    internal readonly delegate* unmanaged[Cdecl]<nint, int, int> ColumnBytes;
    internal readonly delegate* unmanaged[Cdecl]<nint, int> GetAutocommit;
    internal readonly delegate* unmanaged[Cdecl]<nint, byte*, int> TransactionState;
    internal readonly delegate* unmanaged[Cdecl]<nint, int> Changes;
    internal readonly delegate* unmanaged[Cdecl]<nint, int> TotalChanges;
    internal readonly delegate* unmanaged[Cdecl]<nint, long> LastInsertRowId;
    internal readonly delegate* unmanaged[Cdecl]<nint, long, void> SetLastInsertRowId;
    internal readonly delegate* unmanaged[Cdecl]<nint, int, int*, int*, int, int> DatabaseStatus;
    internal readonly delegate* unmanaged[Cdecl]<nint, int, int, int> Limit;
    internal readonly delegate* unmanaged[Cdecl]<
        nint,
        int,
        delegate* unmanaged[Cdecl]<nint, int>,
        nint,
        void> ProgressHandler;
    internal readonly delegate* unmanaged[Cdecl]<
        nint,
        delegate* unmanaged[Cdecl]<nint, int, byte*, byte*, byte*, byte*, int>,
        nint,
        int> SetAuthorizer;
    internal readonly delegate* unmanaged[Cdecl]<
        nint,
        delegate* unmanaged[Cdecl]<nint, int, byte*, byte*, long, void>,
        nint,
        nint> UpdateHook;
    internal readonly delegate* unmanaged[Cdecl]<
        nint,
        byte*,
        int,
        int,
        nint,
        delegate* unmanaged[Cdecl]<nint, int, nint*, void>,
        nint,
        nint,
        nint,
        int> CreateFunctionV2;
    internal readonly delegate* unmanaged[Cdecl]<
        nint,
        byte*,
        int,
        nint,
        delegate* unmanaged[Cdecl]<nint, int, byte*, int, byte*, int>,
        nint,
        int> CreateCollationV2;

    internal readonly delegate* unmanaged[Cdecl, SuppressGCTransition]<nint, nint> UserData;
    internal readonly delegate* unmanaged[Cdecl]<nint, int, byte*> GetAuxiliary;
    internal readonly delegate* unmanaged[Cdecl]<nint, int, byte*, nint, void> SetAuxiliary;
    internal readonly nint Free;
    internal readonly delegate* unmanaged[Cdecl]<nint, long, void> ResultInt64;
    internal readonly delegate* unmanaged[Cdecl]<nint, byte*, int, nint, void> ResultBlob;
    internal readonly delegate* unmanaged[Cdecl]<nint, byte*, int, nint, void> ResultText;
    internal readonly delegate* unmanaged[Cdecl]<nint, void> ResultTooBig;
    internal readonly delegate* unmanaged[Cdecl]<nint, void> ResultNoMemory;
    internal readonly delegate* unmanaged[Cdecl]<nint, nint, void> ResultValue;
    internal readonly delegate* unmanaged[Cdecl]<nint, uint, void> ResultSubtype;
    internal readonly delegate* unmanaged[Cdecl]<nint, byte*, int, void> ResultError;
    internal readonly delegate* unmanaged[Cdecl]<nint, int, void> ResultErrorCode;
    internal readonly delegate* unmanaged[Cdecl]<nint, long> ValueInt64;
    internal readonly delegate* unmanaged[Cdecl, SuppressGCTransition]<nint, int> ValueType;
    internal readonly delegate* unmanaged[Cdecl]<nint, int> ValueBytes;
    internal readonly delegate* unmanaged[Cdecl]<nint, byte*> ValueText;
    internal readonly delegate* unmanaged[Cdecl]<nint, byte*> ValueBlob;
    internal readonly delegate* unmanaged[Cdecl]<nint, double> ValueDouble;
    internal readonly delegate* unmanaged[Cdecl]<nint, double, void> ResultDouble;
    internal readonly delegate* unmanaged[Cdecl]<nint, uint> ValueSubtype;
    internal readonly delegate* unmanaged[Cdecl]<nint, int, nint, int> BindValue;
    internal readonly delegate* unmanaged[Cdecl]<nint, int, nint> ColumnValue;
    internal readonly delegate* unmanaged[Cdecl]<nint, int, void*> AggregateContext;
    internal readonly delegate* unmanaged[Cdecl]<
        nint,
        byte*,
        int,
        int,
        nint,
        delegate* unmanaged[Cdecl]<nint, int, nint*, void>,
        delegate* unmanaged[Cdecl]<nint, void>,
        delegate* unmanaged[Cdecl]<nint, void>,
        delegate* unmanaged[Cdecl]<nint, int, nint*, void>,
        nint,
        int> CreateWindowFunction;
    internal readonly delegate* unmanaged[Cdecl]<nint, byte*, nint, nint, nint, int> CreateModule;
    internal readonly delegate* unmanaged[Cdecl]<nint, byte*, int> DeclareVirtualTable;
    internal readonly delegate* unmanaged[Cdecl]<
        nint,
        delegate* unmanaged[Cdecl]<nint, nint, byte*, int, int>,
        nint,
        nint> WalHook;
    internal readonly delegate* unmanaged[Cdecl]<nint, byte*, nint, byte*, nint> BackupInit;
    internal readonly delegate* unmanaged[Cdecl]<nint, int, int> BackupStep;
    internal readonly delegate* unmanaged[Cdecl]<nint, int> BackupFinish;
    internal readonly delegate* unmanaged[Cdecl]<nint, void> Interrupt;
    internal readonly delegate* unmanaged[Cdecl]<nint, int> FlushCache;
    internal readonly delegate* unmanaged[Cdecl]<nint, int> ReleaseMemory;
    internal readonly delegate* unmanaged[Cdecl]<int, long> MemoryHighwater;
    internal readonly delegate* unmanaged[Cdecl]<long, long> HardHeapLimit;

    /// <summary>
    /// Null if the library was built with <c>SQLITE_OMIT_TRACE</c>. That option is part of the engine fingerprint.
    /// </summary>
    internal readonly delegate* unmanaged[Cdecl]<
        nint,
        uint,
        delegate* unmanaged[Cdecl]<uint, nint, nint, byte*, int>,
        nint,
        int> TraceV2;

    internal readonly delegate* unmanaged[Cdecl]<byte*, VfsTable*> VfsFind;
    internal readonly delegate* unmanaged[Cdecl]<VfsTable*, int, int> VfsRegister;
    internal readonly delegate* unmanaged[Cdecl]<VfsTable*, int> VfsUnregister;

    internal static readonly bool StackVariadics =
        OperatingSystem.IsMacOS() && RuntimeInformation.ProcessArchitecture == Architecture.Arm64;

    // SQLITE_TESTCTRL_LOCALTIME_FAULT accepts a callback since 3.37.
    private const int FirstWithOwnLocalTime = 3_037_000;

    private static readonly Lock LoadGate = new();
    private static readonly Dictionary<string, SqliteLibrary> Loaded = new(StringComparer.Ordinal);

    private readonly nint _handle;
    private readonly nint _databaseConfig;
    private readonly nint _testControl;
    private SqliteLibrary? _original;

    private SqliteLibrary(nint handle, string name)
    {
        (_handle, Name) = (handle, name);
        OpenV2 = (delegate* unmanaged[Cdecl]<byte*, nint*, int, byte*, int>)Export("sqlite3_open_v2");
        CloseV2 = (delegate* unmanaged[Cdecl]<nint, int>)Export("sqlite3_close_v2");
        ExtendedResultCodes = (delegate* unmanaged[Cdecl]<nint, int, int>)Export("sqlite3_extended_result_codes");
        ExtendedErrorCode = (delegate* unmanaged[Cdecl]<nint, int>)Export("sqlite3_extended_errcode");
        ErrorMessage = (delegate* unmanaged[Cdecl]<nint, byte*>)Export("sqlite3_errmsg");
        ErrorText = (delegate* unmanaged[Cdecl]<int, byte*>)Export("sqlite3_errstr");
        DatabaseFileName = (delegate* unmanaged[Cdecl]<nint, byte*, byte*>)Export("sqlite3_db_filename");
        PrepareV3 = (delegate* unmanaged[Cdecl]<nint, byte*, int, uint, nint*, byte**, int>)Export(
            "sqlite3_prepare_v3"
        );
        Step = (delegate* unmanaged[Cdecl]<nint, int>)Export("sqlite3_step");
        Reset = (delegate* unmanaged[Cdecl]<nint, int>)Export("sqlite3_reset");
        ClearBindings = (delegate* unmanaged[Cdecl]<nint, int>)Export("sqlite3_clear_bindings");
        FinalizeStatement = (delegate* unmanaged[Cdecl]<nint, int>)Export("sqlite3_finalize");
        StatementStatus = (delegate* unmanaged[Cdecl]<nint, int, int, int>)Export("sqlite3_stmt_status");
        IsReadOnly = (delegate* unmanaged[Cdecl]<nint, int>)Export("sqlite3_stmt_readonly");
        IsExplain = (delegate* unmanaged[Cdecl]<nint, int>)Export("sqlite3_stmt_isexplain");
        ParameterCount = (delegate* unmanaged[Cdecl]<nint, int>)Export("sqlite3_bind_parameter_count");
        ParameterName = (delegate* unmanaged[Cdecl]<nint, int, byte*>)Export("sqlite3_bind_parameter_name");
        BindInt64 = (delegate* unmanaged[Cdecl]<nint, int, long, int>)Export("sqlite3_bind_int64");
        BindDouble = (delegate* unmanaged[Cdecl]<nint, int, double, int>)Export("sqlite3_bind_double");
        BindNull = (delegate* unmanaged[Cdecl]<nint, int, int>)Export("sqlite3_bind_null");
        BindText = (delegate* unmanaged[Cdecl]<nint, int, byte*, int, nint, int>)Export("sqlite3_bind_text");
        BindBlob = (delegate* unmanaged[Cdecl]<nint, int, byte*, int, nint, int>)Export("sqlite3_bind_blob");
        BindZeroBlob = (delegate* unmanaged[Cdecl]<nint, int, int, int>)Export("sqlite3_bind_zeroblob");
        StatementText = (delegate* unmanaged[Cdecl]<nint, byte*>)Export("sqlite3_sql");
        ColumnCount = (delegate* unmanaged[Cdecl]<nint, int>)Export("sqlite3_column_count");
        ColumnName = (delegate* unmanaged[Cdecl]<nint, int, byte*>)Export("sqlite3_column_name");
        ColumnDeclaredType = (delegate* unmanaged[Cdecl]<nint, int, byte*>)Export("sqlite3_column_decltype");
        ColumnTable = (delegate* unmanaged[Cdecl]<nint, int, byte*>)OptionalExport("sqlite3_column_table_name");
        ColumnType = (delegate* unmanaged[Cdecl]<nint, int, int>)Export("sqlite3_column_type");
        ColumnInt64 = (delegate* unmanaged[Cdecl]<nint, int, long>)Export("sqlite3_column_int64");
        ColumnDouble = (delegate* unmanaged[Cdecl]<nint, int, double>)Export("sqlite3_column_double");
        ColumnText = (delegate* unmanaged[Cdecl]<nint, int, byte*>)Export("sqlite3_column_text");
        ColumnBlob = (delegate* unmanaged[Cdecl]<nint, int, byte*>)Export("sqlite3_column_blob");
        ColumnBytes = (delegate* unmanaged[Cdecl]<nint, int, int>)Export("sqlite3_column_bytes");
        GetAutocommit = (delegate* unmanaged[Cdecl]<nint, int>)Export("sqlite3_get_autocommit");
        TransactionState = (delegate* unmanaged[Cdecl]<nint, byte*, int>)Export("sqlite3_txn_state");
        Changes = (delegate* unmanaged[Cdecl]<nint, int>)Export("sqlite3_changes");
        TotalChanges = (delegate* unmanaged[Cdecl]<nint, int>)Export("sqlite3_total_changes");
        LastInsertRowId = (delegate* unmanaged[Cdecl]<nint, long>)Export("sqlite3_last_insert_rowid");
        SetLastInsertRowId = (delegate* unmanaged[Cdecl]<nint, long, void>)Export("sqlite3_set_last_insert_rowid");
        DatabaseStatus = (delegate* unmanaged[Cdecl]<nint, int, int*, int*, int, int>)Export("sqlite3_db_status");
        Limit = (delegate* unmanaged[Cdecl]<nint, int, int, int>)Export("sqlite3_limit");
        ProgressHandler = (delegate* unmanaged[Cdecl]<
            nint,
            int,
            delegate* unmanaged[Cdecl]<nint, int>,
            nint,
            void>)Export("sqlite3_progress_handler");
        SetAuthorizer = (delegate* unmanaged[Cdecl]<
            nint,
            delegate* unmanaged[Cdecl]<nint, int, byte*, byte*, byte*, byte*, int>,
            nint,
            int>)Export("sqlite3_set_authorizer");
        UpdateHook = (delegate* unmanaged[Cdecl]<
            nint,
            delegate* unmanaged[Cdecl]<nint, int, byte*, byte*, long, void>,
            nint,
            nint>)Export("sqlite3_update_hook");
        CreateCollationV2 = (delegate* unmanaged[Cdecl]<
            nint,
            byte*,
            int,
            nint,
            delegate* unmanaged[Cdecl]<nint, int, byte*, int, byte*, int>,
            nint,
            int>)Export("sqlite3_create_collation_v2");
        CreateFunctionV2 = (delegate* unmanaged[Cdecl]<
            nint,
            byte*,
            int,
            int,
            nint,
            delegate* unmanaged[Cdecl]<nint, int, nint*, void>,
            nint,
            nint,
            nint,
            int>)Export("sqlite3_create_function_v2");
        UserData = (delegate* unmanaged[Cdecl, SuppressGCTransition]<nint, nint>)Export("sqlite3_user_data");
        GetAuxiliary = (delegate* unmanaged[Cdecl]<nint, int, byte*>)Export("sqlite3_get_auxdata");
        SetAuxiliary = (delegate* unmanaged[Cdecl]<nint, int, byte*, nint, void>)Export("sqlite3_set_auxdata");
        Free = Export("sqlite3_free");
        ResultInt64 = (delegate* unmanaged[Cdecl]<nint, long, void>)Export("sqlite3_result_int64");
        ResultBlob = (delegate* unmanaged[Cdecl]<nint, byte*, int, nint, void>)Export("sqlite3_result_blob");
        ResultText = (delegate* unmanaged[Cdecl]<nint, byte*, int, nint, void>)Export("sqlite3_result_text");
        ResultTooBig = (delegate* unmanaged[Cdecl]<nint, void>)Export("sqlite3_result_error_toobig");
        ResultNoMemory = (delegate* unmanaged[Cdecl]<nint, void>)Export("sqlite3_result_error_nomem");
        ResultValue = (delegate* unmanaged[Cdecl]<nint, nint, void>)Export("sqlite3_result_value");
        ResultSubtype = (delegate* unmanaged[Cdecl]<nint, uint, void>)Export("sqlite3_result_subtype");
        ResultError = (delegate* unmanaged[Cdecl]<nint, byte*, int, void>)Export("sqlite3_result_error");
        ResultErrorCode = (delegate* unmanaged[Cdecl]<nint, int, void>)Export("sqlite3_result_error_code");
        ValueType = (delegate* unmanaged[Cdecl, SuppressGCTransition]<nint, int>)Export("sqlite3_value_type");
        ValueBytes = (delegate* unmanaged[Cdecl]<nint, int>)Export("sqlite3_value_bytes");
        ValueText = (delegate* unmanaged[Cdecl]<nint, byte*>)Export("sqlite3_value_text");
        ValueDouble = (delegate* unmanaged[Cdecl]<nint, double>)Export("sqlite3_value_double");
        ResultDouble = (delegate* unmanaged[Cdecl]<nint, double, void>)Export("sqlite3_result_double");
        ValueBlob = (delegate* unmanaged[Cdecl]<nint, byte*>)Export("sqlite3_value_blob");
        ValueSubtype = (delegate* unmanaged[Cdecl]<nint, uint>)Export("sqlite3_value_subtype");
        BindValue = (delegate* unmanaged[Cdecl]<nint, int, nint, int>)Export("sqlite3_bind_value");
        ColumnValue = (delegate* unmanaged[Cdecl]<nint, int, nint>)Export("sqlite3_column_value");
        AggregateContext = (delegate* unmanaged[Cdecl]<nint, int, void*>)Export("sqlite3_aggregate_context");
        CreateWindowFunction = (delegate* unmanaged[Cdecl]<
            nint,
            byte*,
            int,
            int,
            nint,
            delegate* unmanaged[Cdecl]<nint, int, nint*, void>,
            delegate* unmanaged[Cdecl]<nint, void>,
            delegate* unmanaged[Cdecl]<nint, void>,
            delegate* unmanaged[Cdecl]<nint, int, nint*, void>,
            nint,
            int>)Export("sqlite3_create_window_function");
        ValueInt64 = (delegate* unmanaged[Cdecl]<nint, long>)Export("sqlite3_value_int64");
        CreateModule = (delegate* unmanaged[Cdecl]<nint, byte*, nint, nint, nint, int>)Export(
            "sqlite3_create_module_v2"
        );
        DeclareVirtualTable = (delegate* unmanaged[Cdecl]<nint, byte*, int>)Export("sqlite3_declare_vtab");
        WalHook = (delegate* unmanaged[Cdecl]<
            nint,
            delegate* unmanaged[Cdecl]<nint, nint, byte*, int, int>,
            nint,
            nint>)Export("sqlite3_wal_hook");
        BackupInit = (delegate* unmanaged[Cdecl]<nint, byte*, nint, byte*, nint>)Export("sqlite3_backup_init");
        BackupStep = (delegate* unmanaged[Cdecl]<nint, int, int>)Export("sqlite3_backup_step");
        BackupFinish = (delegate* unmanaged[Cdecl]<nint, int>)Export("sqlite3_backup_finish");
        Interrupt = (delegate* unmanaged[Cdecl]<nint, void>)Export("sqlite3_interrupt");
        FlushCache = (delegate* unmanaged[Cdecl]<nint, int>)Export("sqlite3_db_cacheflush");
        ReleaseMemory = (delegate* unmanaged[Cdecl]<nint, int>)Export("sqlite3_db_release_memory");
        Allocate = (delegate* unmanaged[Cdecl]<int, byte*>)Export("sqlite3_malloc");
        MemoryHighwater = (delegate* unmanaged[Cdecl]<int, long>)Export("sqlite3_memory_highwater");
        HardHeapLimit = (delegate* unmanaged[Cdecl]<long, long>)Export("sqlite3_hard_heap_limit64");
        TraceV2 = (delegate* unmanaged[Cdecl]<
            nint,
            uint,
            delegate* unmanaged[Cdecl]<uint, nint, nint, byte*, int>,
            nint,
            int>)OptionalExport("sqlite3_trace_v2");
        VfsFind = (delegate* unmanaged[Cdecl]<byte*, VfsTable*>)Export("sqlite3_vfs_find");
        VfsRegister = (delegate* unmanaged[Cdecl]<VfsTable*, int, int>)Export("sqlite3_vfs_register");
        VfsUnregister = (delegate* unmanaged[Cdecl]<VfsTable*, int>)Export("sqlite3_vfs_unregister");
        _databaseConfig = Export("sqlite3_db_config");
        _testControl = OptionalExport("sqlite3_test_control");
        VersionNumber = ((delegate* unmanaged[Cdecl]<int>)Export("sqlite3_libversion_number"))();
        Version = Text(((delegate* unmanaged[Cdecl]<byte*>)Export("sqlite3_libversion"))());
        SourceId = Text(((delegate* unmanaged[Cdecl]<byte*>)Export("sqlite3_sourceid"))());
        if (((delegate* unmanaged[Cdecl]<int>)Export("sqlite3_threadsafe"))() == 0)
        {
            throw new SqliteLibraryException(
                $"SQLite {Version} at '{name}' was built without thread support (SQLITE_THREADSAFE=0). "
                    + "Use a thread-safe build."
            );
        }

        CompileOptions = [.. ReadOptions()];
        Reference = GCHandle.ToIntPtr(GCHandle.Alloc(this));
    }

    /// <summary>
    /// A handle through which callbacks find this object. The handle is never freed, because libraries are never
    /// unloaded.
    /// </summary>
    internal nint Reference { get; }

    /// <summary>Whether libraries are metered as they are loaded. Set only if no other code uses SQLite.</summary>
    internal static bool MetersAll { get; set; }

    /// <summary>Whether the library allocates through <see cref="SqliteAllocator"/>.</summary>
    internal bool IsMetered { get; private set; }

    /// <summary>The path or name from which the library was loaded.</summary>
    internal string Name { get; }

    /// <summary>The version string, such as <c>3.35.5</c>.</summary>
    internal string Version { get; }

    /// <summary>The version in SQLite's numeric form, such as 3035005.</summary>
    internal int VersionNumber { get; }

    /// <summary>Whether the library may have functions that 3.35 lacks. The first of these was <c>format</c>.</summary>
    internal bool HasNewerFunctions => VersionNumber >= 3_038_000;

    /// <summary>The check-in and hash of the source that the library was built from.</summary>
    internal string SourceId { get; }

    /// <summary>The compile options, excluding the compiler's name.</summary>
    internal IReadOnlyList<string> CompileOptions { get; }

    /// <summary>
    /// Loads a library, or returns the instance that is already loaded. Libraries are never unloaded, because their
    /// thread-local storage could not be freed.
    /// </summary>
    /// <param name="path">A path, or a name that the system loader resolves; null for the bundled library.</param>
    /// <param name="original">The library of which the file is a private copy, to be metered.</param>
    /// <exception cref="SqliteLibraryException">
    /// The library is missing or unusable. The message gives the reason.
    /// </exception>
    internal static SqliteLibrary Load(string? path, SqliteLibrary? original = null)
    {
        string name = path ?? "e_sqlite3";
        lock (LoadGate)
        {
            if (Loaded.TryGetValue(name, out SqliteLibrary? library))
            {
                return library;
            }

            nint handle =
                path is null ? LoadBundled()
                : NativeLibrary.TryLoad(path, out nint found) ? found
                : throw new SqliteLibraryException(
                    $"Could not load a SQLite library from '{path}'. Specify the path of a file such as "
                        + "libsqlite3.so.0, or omit the path to use the bundled library."
                );
            var loaded = new SqliteLibrary(handle, original?.Name ?? name) { _original = original };
            if (Loaded.Values.FirstOrDefault(other => other._handle == handle) is { } sameFile)
            {
                loaded.IsMetered = sameFile.IsMetered;
            }
            else if (MetersAll || original is not null)
            {
                SqliteAllocator.Install(loaded);
                loaded.IsMetered = true;
            }

            if (loaded._testControl != 0 && loaded.VersionNumber >= FirstWithOwnLocalTime)
            {
                // Loading a dump must produce the same rows in a standalone database as in the cluster.
                loaded.ReplaceLocalTime();
            }

            return Loaded[name] = loaded;
        }
    }

    /// <summary>Returns the file that the library was loaded from; null if the system does not report it.</summary>
    internal string? FindFile() => LoadedFiles.Find((nint)(_original ?? this).Step);

    /// <summary>Calls <c>sqlite3_db_config</c> for an operation that takes a flag.</summary>
    internal int Configure(nint database, int operation, int value)
    {
        int now;
        return StackVariadics
            ? (
                (delegate* unmanaged[Cdecl]<
                    nint,
                    int,
                    nint,
                    nint,
                    nint,
                    nint,
                    nint,
                    nint,
                    long,
                    int*,
                    int>)_databaseConfig
            )(database, operation, 0, 0, 0, 0, 0, 0, value, &now)
            : ((delegate* unmanaged[Cdecl]<nint, int, int, int*, int>)_databaseConfig)(
                database,
                operation,
                value,
                &now
            );
    }

    /// <summary>
    /// Makes every connection of this library get local time from <see cref="LocalTime"/>
    /// (<c>SQLITE_TESTCTRL_LOCALTIME_FAULT</c>).
    /// </summary>
    /// <remarks>Before 3.37 SQLite accepts no callback, so using local time is an error.</remarks>
    internal void ReplaceLocalTime()
    {
        const int LocalTimeFault = 18;
        const int Refused = 1;
        const int Replaced = 2;
        if (_testControl == 0)
        {
            throw new SqliteLibraryException(
                $"SQLite {Version} at '{Name}' was built without sqlite3_test_control, which Graft needs to keep "
                    + "local time the same on all nodes. Use a different build."
            );
        }

        int mode = VersionNumber >= FirstWithOwnLocalTime ? Replaced : Refused;
        _ = StackVariadics
            ? (
                (delegate* unmanaged[Cdecl]<
                    int,
                    nint,
                    nint,
                    nint,
                    nint,
                    nint,
                    nint,
                    nint,
                    long,
                    delegate* unmanaged[Cdecl]<void*, int*, int>,
                    int>)_testControl
            )(LocalTimeFault, 0, 0, 0, 0, 0, 0, 0, mode, &LocalTime.GetLocalTime)
            : ((delegate* unmanaged[Cdecl]<int, int, delegate* unmanaged[Cdecl]<void*, int*, int>, int>)_testControl)(
                LocalTimeFault,
                mode,
                &LocalTime.GetLocalTime
            );
    }

    /// <summary>Disables query planner optimizations on a connection (<c>SQLITE_TESTCTRL_OPTIMIZATIONS</c>).</summary>
    /// <param name="database">The connection.</param>
    /// <param name="optimizations">A bit mask of the optimizations to disable.</param>
    internal void DisableOptimizations(nint database, int optimizations)
    {
        const int Optimizations = 15;
        _ = StackVariadics
            ? (
                (delegate* unmanaged[Cdecl]<int, nint, nint, nint, nint, nint, nint, nint, nint, long, int>)_testControl
            )(Optimizations, 0, 0, 0, 0, 0, 0, 0, database, optimizations)
            : ((delegate* unmanaged[Cdecl]<int, nint, int, int>)_testControl)(Optimizations, database, optimizations);
    }

    /// <summary>Copies a string that SQLite owns.</summary>
    internal static string Text(byte* text) => Marshal.PtrToStringUTF8((nint)text) ?? string.Empty;

    /// <summary>Returns the bytes of a string that SQLite owns, up to its NUL.</summary>
    internal static ReadOnlySpan<byte> Span(byte* text) =>
        text == null ? default : MemoryMarshal.CreateReadOnlySpanFromNullTerminated(text);

    /// <summary>Encodes a string as NUL-terminated UTF-8.</summary>
    internal static byte[] Terminated(string text)
    {
        byte[] bytes = new byte[Encoding.UTF8.GetByteCount(text) + 1];
        Encoding.UTF8.GetBytes(text, bytes);
        return bytes;
    }

    /// <summary>
    /// Makes an SQL text efficient to prepare one statement at a time. A long text gets a terminating NUL, without
    /// which SQLite copies the remaining text for every statement.
    /// </summary>
    internal static ReadOnlySpan<byte> Preparable(ReadOnlySpan<byte> sql)
    {
        const int Short = 1024;
        if (sql.Length <= Short)
        {
            return sql;
        }

        byte[] terminated = HeapLimit.Allocate(sql.Length + 1);
        terminated[^1] = 0;
        sql.CopyTo(terminated);
        return terminated;
    }

    private static nint LoadBundled() =>
        NativeLibrary.TryLoad("e_sqlite3", typeof(SqliteLibrary).Assembly, null, out nint handle)
            ? handle
            : throw new SqliteLibraryException(
                "Could not load the bundled SQLite library (e_sqlite3) from the application directory. "
                    + "Publish the application for this platform, or specify another library."
            );

    private IEnumerable<string> ReadOptions()
    {
        nint get = OptionalExport("sqlite3_compileoption_get");
        for (int i = 0; get != 0; i++)
        {
            string option = Option(get, i);
            if (option.Length == 0)
            {
                yield break;
            }

            if (!option.StartsWith("COMPILER=", StringComparison.Ordinal))
            {
                yield return option;
            }
        }
    }

    private static string Option(nint get, int position) =>
        Text(((delegate* unmanaged[Cdecl]<int, byte*>)get)(position));

    /// <summary>Returns the address of a function.</summary>
    /// <exception cref="SqliteLibraryException">The library lacks the function.</exception>
    internal nint Export(string name) =>
        NativeLibrary.TryGetExport(_handle, name, out nint address)
            ? address
            : throw new SqliteLibraryException(
                $"'{Name}' does not export the function {name}. The library is not SQLite, is too old, or was built "
                    + "without that function."
            );

    private nint OptionalExport(string name) =>
        NativeLibrary.TryGetExport(_handle, name, out nint address) ? address : 0;
}
