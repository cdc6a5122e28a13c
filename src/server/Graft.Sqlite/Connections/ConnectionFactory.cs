using System.Globalization;

namespace Graft.Sqlite;

/// <summary>
/// Opens the connections to a node's database and its copies, and is the single place where their settings are applied.
/// </summary>
internal sealed unsafe class ConnectionFactory : IDisposable
{
    private const int ConfigureDefensive = 1010;
    private const int ConfigureNoLoadExtension = 1005;
    private const int ConfigureTrustedSchema = 1017;

    private readonly SqliteLibrary _library;
    private readonly SqliteVfs _readers;
    private readonly string _directory;
    private readonly IVfs? _files;
    private Engine _engine;
    private long _temporaryFiles;

    // Reference count: one for this object and one per connection.
    private int _refCount = 1;

    /// <summary>Registers the database's two VFSs.</summary>
    /// <param name="engine">The engine to use.</param>
    /// <param name="directory">The database's directory.</param>
    /// <param name="files">
    /// The underlying file system; null for the real disk. It is disposed with the last connection.
    /// </param>
    internal ConnectionFactory(Engine engine, string directory, IVfs? files = null)
    {
        SqliteLibrary library = engine.Library;
        library.ReplaceLocalTime();
        WindowsFileSharing.AllowDeletion(library);
        (_library, _directory, _files, _engine) = (library, directory, files, engine);
        Files = files is null ? library.VfsFind(null) : files.Table;
        Writer = new SqliteVfs(library, directory, Files, entryClock: true);
        _readers = new SqliteVfs(library, directory, Files, entryClock: false);
    }

    /// <summary>The underlying VFS. Valid as long as this object has a reference.</summary>
    internal VfsTable* Files { get; }

    /// <summary>The active rule set.</summary>
    internal SqlRules Rules => _engine.Rules;

    /// <summary>Records the duration of each statement; null if durations are not recorded.</summary>
    internal StatementTimes? Times { get; set; }

    /// <summary>The node's recent temporary names; null if there is no node.</summary>
    internal RecentTemporaryNames? TemporaryNames { get; set; }

    /// <summary>The extensions of the connections. Set before any is opened.</summary>
    internal ExtensionSet Extensions { get; set; } = ExtensionSet.None;

    /// <summary>The VFS of the single writer connection.</summary>
    internal SqliteVfs Writer { get; }

    /// <summary>The disk budget for the temporary files of queries; null if unlimited.</summary>
    internal TemporaryBudget? Temporary
    {
        set => _readers.Temporary = value;
    }

    /// <summary>Stops the connections that are opened from now on, once it is set.</summary>
    internal StopFlag? Stop
    {
        set => Writer.Stop = _readers.Stop = value;
    }

    /// <summary>
    /// Verifies the files of all connections; null if they aren't verified. Set before any is opened.
    /// </summary>
    internal ScratchHashes? Hashes
    {
        get => Writer.Hashes;
        set => Writer.Hashes = _readers.Hashes = value;
    }

    /// <summary>Whether a file operation has ever failed on any connection.</summary>
    internal bool SawFailure => Writer.SawFailure || _readers.SawFailure;

    /// <summary>
    /// Uses another engine for future connections. The engine differs only in its rules or settings, so it can take
    /// over the database file without a copy.
    /// </summary>
    internal void SwitchEngine(Engine engine) => _engine = engine;

    /// <summary>Creates a factory with the same engine and limits for a different set of files.</summary>
    /// <param name="files">The files. They are disposed with the last connection.</param>
    internal ConnectionFactory Over(IVfs files)
    {
        var factory = new ConnectionFactory(_engine, _directory, files)
        {
            Temporary = _readers.Temporary,
            TemporaryNames = TemporaryNames,
            Extensions = Extensions,
        };
        factory.Writer.Temporary = _readers.Temporary;
        return factory;
    }

    /// <summary>Creates an anonymous file in the database's directory. The caller must hold a reference.</summary>
    /// <returns>Null if the file cannot be created.</returns>
    internal VfsFile? CreateTemporaryFile()
    {
        if (Writer.Stop is { IsSet: true })
        {
            return null;
        }

        // Generations deletes leftover files with this suffix at startup.
        long number = Interlocked.Increment(ref _temporaryFiles);
        string name = string.Create(CultureInfo.InvariantCulture, $"{Writer.Name}-scratch-{number}.tmp");
        return VfsFile.MakeTemporary(Files, Path.Combine(_directory, name));
    }

    /// <summary>Unregisters both VFSs once the last connection is closed. Queries may still be running.</summary>
    public void Dispose() => Closed();

    /// <summary>Opens a database for writing, creating it if it does not exist.</summary>
    internal SqliteConnection OpenWriter(string path) =>
        Open(path, OpenFlags.ReadWrite | OpenFlags.Create | OpenFlags.NoMutex, Writer, string.Empty);

    /// <summary>
    /// Opens a database for queries. The file is opened read-write because a read-only connection cannot recover a WAL.
    /// </summary>
    internal SqliteConnection OpenReader(string path)
    {
        SqliteConnection connection = Open(
            path,
            OpenFlags.ReadWrite | OpenFlags.NoMutex,
            _readers,
            "PRAGMA query_only=ON;"
        );
        SetLimit(connection, FixedSettings.PatternLimit, FixedSettings.QueryPatternBytesMax);
        connection.IsQueryOnly = true;
        return connection;
    }

    /// <summary>Opens the target file of a copy, without any of the database settings.</summary>
    internal SqliteConnection OpenCopy(string path) =>
        Open(path, OpenFlags.ReadWrite | OpenFlags.Create | OpenFlags.NoMutex, _readers);

    /// <summary>
    /// Opens the target file of a copy that is needed to apply a log entry. The writer is blocked until the copy is
    /// complete, so this connection waits for disk space when the disk is full, as the writer does.
    /// </summary>
    internal SqliteConnection OpenSuccessor(string path) =>
        Open(path, OpenFlags.ReadWrite | OpenFlags.Create | OpenFlags.NoMutex, Writer);

    /// <summary>Opens a database to find out which engine wrote it. The WAL is left untouched.</summary>
    internal SqliteConnection OpenToInspect(string path)
    {
        SqliteConnection connection = Open(path, OpenFlags.ReadWrite | OpenFlags.NoMutex, _readers);
        connection.DisableCheckpointOnClose();
        return connection;
    }

    /// <summary>
    /// Opens an empty in-memory database for calling SQLite's built-in functions, with the same clock as the calling
    /// connection.
    /// </summary>
    internal SqliteConnection OpenFunctions(bool entryClock) =>
        OpenBare(
            ":memory:",
            OpenFlags.ReadWrite | OpenFlags.Create | OpenFlags.NoMutex,
            entryClock ? Writer : _readers
        );

    /// <summary>
    /// Keeps the VFSs and <see cref="Files"/> alive until <see cref="Release"/>, as a connection does.
    /// </summary>
    /// <param name="path">The file being opened, for the error message.</param>
    /// <exception cref="SqliteException">The VFSs have already been disposed.</exception>
    internal void Retain(string path)
    {
        // This happens if a backup starts just as a newly installed state replaces this generation's files.
        if (!TryRetain())
        {
            throw new SqliteException(ResultCode.CannotOpen, $"Can't open '{path}': the database has been closed.");
        }
    }

    /// <summary>Like <see cref="Retain"/>, but returns false if the VFSs have already been disposed.</summary>
    internal bool TryRetain()
    {
        int count;
        do
        {
            count = Volatile.Read(ref _refCount);
        } while (count != 0 && Interlocked.CompareExchange(ref _refCount, count + 1, count) != count);
        return count != 0;
    }

    /// <summary>Releases a reference acquired by <see cref="Retain"/>.</summary>
    internal void Release() => Closed();

    private SqliteConnection Open(string path, OpenFlags flags, SqliteVfs vfs)
    {
        SqliteConnection connection = OpenBare(path, flags, vfs);
        try
        {
            if (Rules.HasDjangoFunctions)
            {
                DjangoFunctions.Register(connection);
            }

            Extensions.AddTo(connection);
            return connection;
        }
        catch
        {
            connection.Dispose();
            throw;
        }
    }

    private SqliteConnection OpenBare(string path, OpenFlags flags, SqliteVfs vfs)
    {
        Retain(path);
        try
        {
            SqliteConnection connection = SqliteConnection.Open(_library, path, flags, vfs.Name, Closed);
            connection.Stop = vfs.Stop;
            connection.TimeZone = Rules.HasLocalTime ? SqlTimeZone.Utc : null;
            return connection;
        }
        catch
        {
            Closed();
            throw;
        }
    }

    private void Closed()
    {
        if (Interlocked.Decrement(ref _refCount) == 0)
        {
            Writer.Dispose();
            _readers.Dispose();
            _files?.Dispose();
        }
    }

    private SqliteConnection Open(string path, OpenFlags flags, SqliteVfs vfs, string finalPragmas)
    {
        SqliteConnection connection = Open(path, flags, vfs);
        try
        {
            foreach ((int limit, int value) in FixedSettings.LimitsOf(Rules))
            {
                SetLimit(connection, limit, value);
            }

            _library.Configure(connection.Handle, ConfigureNoLoadExtension, 0);
            connection.DisableCheckpointOnClose();
            connection.Execute(FixedSettings.PragmasFor(_library));
            connection.Execute(_engine.ForeignKeys ? "PRAGMA foreign_keys=ON;" : "PRAGMA foreign_keys=OFF;");
            connection.Execute("PRAGMA wal_autocheckpoint=0;");
            _library.Configure(
                connection.Handle,
                ConfigureTrustedSchema,
                Rules.TrustsSchema && SchemaFunctions.AreKnown(_library) ? 1 : 0
            );
            _library.Configure(connection.Handle, ConfigureDefensive, 1);
            if (Rules.HasOwnSubstring)
            {
                SubstringFunction.Register(connection);
            }

            connection.Execute(finalPragmas);
            return connection;
        }
        catch
        {
            connection.Dispose();
            throw;
        }
    }

    private void SetLimit(SqliteConnection connection, int limit, int value) =>
        _library.Limit(connection.Handle, limit, value);
}
