using System.Collections.Concurrent;
using System.Text;

namespace Graft.Run.Supervisor;

/// <summary>
/// Tracks which of the run's files are databases, and passes their calls to the guards
/// (docs/internals/database-files.md).
/// </summary>
/// <remarks>
/// The application owns its files, so a file is <i>promoted</i> to a database when SQLite starts to write it, and is
/// <i>released</i> when the application deletes or replaces it. Until its promotion, a file that SQLite might use is a
/// <i>candidate</i>, which the supervisor opens but doesn't restrict.
/// </remarks>
internal sealed partial class GuardedDatabases : IGuardedDatabases, IDisposable
{
    private const int DatabasesMax = 256;

    // The number that stands for the result of the last search, if that file has no guard.
    private const int Unguarded = DatabasesMax;

    private const int SoonMilliseconds = 10;
    private const int IdleMilliseconds = 1000;

    // The background audit takes a step at this interval. After a pass over all databases, it pauses for a multiple of
    // the time that the pass took.
    private const int AuditStepMilliseconds = 50;
    private const int AuditPauseFactor = 20;
    private const int AuditPauseMin = 10_000;
    private const int AuditPauseMax = 3_600_000;

    private readonly IHeldCalls _calls;
    private readonly INodeLink _node;
    private readonly RunRoots _roots;
    private readonly bool _keepsWal;
    private readonly ManualResetEventSlim? _timersStarted;

    // By position. The named databases come first, and keep their positions while they are ordinary files.
    private readonly List<DatabasePath?> _databases = [];
    private readonly ConcurrentDictionary<FileIdentity, (DatabasePath Database, FileRole Role)> _files = [];
    private readonly PendingReplacements _released = new();
    private int _rules;
    private bool _hasMajority = true;
    private (int Position, long Began, long Next) _audit = (0, 0, Now + AuditPauseMin);

    // The counts of the guards that no longer exist.
    private (long Commits, long Repairs, long Refused) _past;

    /// <summary>Finds the run's databases. Sends no message.</summary>
    /// <param name="options">The databases that the run starts with.</param>
    /// <param name="calls">The application's suspended calls.</param>
    /// <param name="node">The connection to the node.</param>
    /// <param name="roots">The replicated directories.</param>
    /// <exception cref="IOException">A named file is not a database, or can't be opened.</exception>
    internal GuardedDatabases(GuardOptions options, IHeldCalls calls, INodeLink node, RunRoots roots)
    {
        (_calls, _node, _roots) = (calls, node, roots);
        (_rules, _keepsWal) = (options.Rules, options.KeepsWal);
        _timersStarted = options.TimersStarted;
        var replicated = options
            .Replicated.Select(static path => PhysicalPath.Resolve(path))
            .ToHashSet(StringComparer.Ordinal);
        foreach (string path in options.Databases)
        {
            DatabasePath named = Resolve(Path.Combine(Environment.CurrentDirectory, path), _databases.Count);
            if (FindByPath(named.Real) is not null)
            {
                throw new IOException($"Two --database options name the same file, {named}. Remove one of them.");
            }

            _databases.Add(named);
            OpenNamed(named, replicated.Remove(named.ToString()));
        }

        foreach (byte[] real in replicated.Order(StringComparer.Ordinal).Select(Encoding.UTF8.GetBytes))
        {
            if (FindName(real) is { } name && FindFreePosition() >= 0)
            {
                OpenNamed(new DatabasePath(real, name), isReplicated: true);
            }
        }
    }

    public bool IsUnsettled => _databases.Exists(static database => database?.Guard?.IsUnsettled == true);

    public bool IsReleaseDelayed { get; private set; }

    public int PollMilliseconds =>
        _databases.Exists(static database => database?.Guard is { IsUnsettled: true } or { IsCopying: true })
            ? SoonMilliseconds
            : (int)Math.Clamp(_audit.Next - TimerNow, SoonMilliseconds, IdleMilliseconds);

    /// <summary>The number of commits replicated to the majority.</summary>
    internal long Commits => _past.Commits + _databases.Sum(static database => database?.Guard?.Commits ?? 0);

    /// <summary>The number of repairs of the replicated copies.</summary>
    internal long Repairs => _past.Repairs + _databases.Sum(static database => database?.Guard?.Repairs ?? 0);

    /// <summary>The number of calls that the guards have refused.</summary>
    internal long Refused => _past.Refused + _databases.Sum(static database => database?.Guard?.Refused ?? 0);

    private static long Now => Environment.TickCount64;

    // Nothing periodic becomes due while this clock stands still.
    private long TimerNow => _timersStarted is { IsSet: false } ? 0 : Now;

    /// <summary>Checkpoints and closes the databases. Call this after all processes of the run have exited.</summary>
    public void Dispose()
    {
        foreach (DatabasePath? database in _databases)
        {
            database?.Guard?.TryCheckpoint();
            database?.Guard?.DiscardOwnSidecars();
            database?.Files?.Dispose();
        }

        _databases.Clear();
    }

    public bool TryFind(FileIdentity file, out int database, out FileRole role)
    {
        if (_files.TryGetValue(file, out (DatabasePath Database, FileRole Role) found))
        {
            (database, role) = (found.Database.Position, found.Role);
            return true;
        }

        (database, role) = (Unguarded, FileRole.Main);
        return TryFindCandidate(file);
    }

    public bool TryFind(ReadOnlySpan<byte> realPath, int openFlags, out int database, out FileRole role)
    {
        role = DatabasePath.Split(realPath, out ReadOnlySpan<byte> main);
        DatabasePath? found = FindByPath(main);
        if (found is null && role != FileRole.Main && (found = FindByPath(realPath)) is not null)
        {
            // The name of this main file only looks like that of a sidecar.
            role = FileRole.Main;
            main = realPath;
        }

        if (found?.Guard is null && openFlags != 0)
        {
            found = FindForOpen(main, found, role, openFlags);
        }
        else if (found?.Guard is null)
        {
            found = null;
        }

        database = found?.Guard is null ? Unguarded : found.Position;
        return found is not null;
    }

    public void Handle(int database, in HeldCall call)
    {
        if (database == Unguarded)
        {
            HandleUnguarded(call);
        }
        else
        {
            _databases[database]!.Guard!.Handle(call);
        }
    }

    public bool TryRelease(ReadOnlySpan<byte> realPath, int thread, int ownDescriptors = 0)
    {
        DatabasePath.Split(realPath, out ReadOnlySpan<byte> main);
        List<DatabasePath>? affected = null;
        IsReleaseDelayed = false;
        foreach (DatabasePath? database in _databases)
        {
            if (database?.Guard is not null && (database.IsAtOrBelow(realPath) || main.SequenceEqual(database.Real)))
            {
                (affected ??= []).Add(database);
            }
        }

        if (affected?.TrueForAll(database => TryPrepareRelease(database, ownDescriptors)) == false)
        {
            return false;
        }

        // A named file that isn't promoted yet must not be promoted just before the call replaces it.
        foreach (DatabasePath? database in _databases)
        {
            if (
                database is { Guard: null }
                && database.IsAtOrBelow(realPath)
                && DatabasePath.Examine(database.Real).Stamp is { Length: > 0 } stamp
            )
            {
                _released.Add(database.Real, stamp, thread, Now);
            }
        }

        affected?.ForEach(database => Release(database, thread));
        return true;
    }

    public bool IsBeingReplaced(ReadOnlySpan<byte> realPath, int caller = 0)
    {
        DatabasePath.Split(realPath, out ReadOnlySpan<byte> main);
        return _released.Contains(main, caller, Now);
    }

    public bool Decide(ulong number, bool isAccepted)
    {
        foreach (DatabasePath? database in _databases)
        {
            if (database?.Guard?.Decide(number, isAccepted) == true)
            {
                return true;
            }
        }

        return false;
    }

    public void SetMajority(bool hasMajority)
    {
        _hasMajority = hasMajority;
        _databases.ForEach(database => database?.Guard?.SetMajority(hasMajority));
    }

    public void Poll()
    {
        long now = TimerNow;
        for (int position = 0; position < _databases.Count; position++)
        {
            if (
                _databases[position] is not { } database
                || (now < database.PollAt && database.Guard is not ({ IsUnsettled: true } or { IsCopying: true }))
            )
            {
                continue;
            }

            // A little less than the loop's interval, so that no round is skipped.
            database.PollAt = now + IdleMilliseconds - (2 * SoonMilliseconds);
            if (database.Guard is null && !IsBeingReplaced(database.Real))
            {
                PromoteIfComplete(database, mustBeStable: true);
            }

            _databases[position]?.Guard?.Poll(now);
        }

        if (now >= _audit.Next)
        {
            Audit(now);
        }
    }

    public void OnProcessesExited()
    {
        for (int position = 0; position < _databases.Count; position++)
        {
            if (_databases[position] is { Guard: null } named)
            {
                PromoteIfComplete(named, mustBeStable: false);
            }

            // A killed writer may have left the WAL index half updated, and no process remains to rebuild it.
            _databases[position]?.Files?.Idle?.Close();
            _databases[position]?.Guard?.Poll(Now);
        }
    }

    public void Send() => _databases.ForEach(static database => database?.Guard?.Send());

    public bool IsPromoted(int database) => database != Unguarded;

    public bool IsInUse(int database)
    {
        if (database == Unguarded)
        {
            using DatabaseFiles? files = TryInspect(_found!);
            return IsLockedCandidate(files, _found!);
        }

        DatabasePath found = _databases[database]!;
        return (found.Files!.Idle?.HasOthers ?? found.Files.IsLockedBySqlite)
            || found.Guard is { HasHotJournal: true, AwaitsFirstRollback: false };
    }

    public bool HasWriteLock(int thread) =>
        _databases.Exists(database => database?.Files?.HasWriteLock(thread) == true);

    public string PathOf(int database) => (database == Unguarded ? _found : _databases[database])!.ToString();

    /// <summary>Sets the version of the page group's rules. From version 2 on, databases can be released.</summary>
    internal void SetRules(int rules) => _rules = rules;

    /// <summary>Returns the path of the database that a file belongs to, or null. Thread-safe.</summary>
    internal string? FindPath(FileIdentity file) =>
        _files.TryGetValue(file, out (DatabasePath Database, FileRole Role) found) ? found.Database.ToString() : null;

    private void Audit(long now)
    {
        _audit.Began = _audit.Began == 0 ? now : _audit.Began;
        while (_audit.Position < _databases.Count && _databases[_audit.Position]?.Guard?.Audit() != false)
        {
            _audit.Position++;
        }

        _audit =
            _audit.Position < _databases.Count
                ? _audit with
                {
                    Next = now + AuditStepMilliseconds,
                }
                : (0, 0, now + Math.Clamp((now - _audit.Began) * AuditPauseFactor, AuditPauseMin, AuditPauseMax));
    }

    private DatabasePath? FindByPath(ReadOnlySpan<byte> main)
    {
        foreach (DatabasePath? database in _databases)
        {
            if (database is not null && main.SequenceEqual(database.Real))
            {
                return database;
            }
        }

        return null;
    }

    private DatabasePath Resolve(string named, int position)
    {
        byte[] real = Encoding.UTF8.GetBytes(PhysicalPath.Resolve(named));
        return new DatabasePath(real, FindName(real) ?? Encoding.UTF8.GetBytes(Path.GetFileName(named)))
        {
            Named = named,
            Position = position,
        };
    }

    private byte[]? FindName(ReadOnlySpan<byte> real)
    {
        Span<byte> name = stackalloc byte[real.Length + 256];
        return _roots.TryGetTreePath(real, name, out int length) ? name[..length].ToArray() : null;
    }

    private int FindFreePosition() =>
        _databases.IndexOf(null) is >= 0 and int free ? free
        : _databases.Count < DatabasesMax ? _databases.Count
        : -1;

    private void OpenNamed(DatabasePath database, bool isReplicated)
    {
        using var files = new DatabaseFiles(database.Real, _calls);
        if (!files.Refresh(FileRole.Main) && DatabasePath.Examine(database.Real).Identity != default)
        {
            throw new IOException($"Could not open {database}: it is not a regular file.");
        }

        if (files.Length(FileRole.Main) == 0)
        {
            return;
        }

        var header = DatabaseHeader.Read(files);
        bool hasSidecar = Array.Exists([FileRole.Wal, FileRole.Journal], role =>
            files.Refresh(role) && files.Length(role) > 0
        );
        if (header.PageSize == 0 || !(header.IsComplete || hasSidecar))
        {
            throw new IOException(
                header.PageSize == 0
                    ? $"Could not open {database}: file is not a database. Encrypted databases aren't supported."
                    : $"Could not open {database}: the file is truncated. Its header lists {header.Pages} pages."
            );
        }

        TryPromote(database, isReplicated);
    }

    private bool TryPromote(DatabasePath database, bool isReplicated = false)
    {
        var files = new DatabaseFiles(database.Real, _calls)
        {
            Idle = _keepsWal ? new IdleConnection(new DatabaseFiles(database.Real, _calls)) : null,
            Rebound = (role, old, now) =>
            {
                _files.TryRemove(old, out _);
                if (now != default)
                {
                    _files[now] = (database, role);
                }
            },
        };
        if (!files.Refresh(FileRole.Main))
        {
            files.Dispose();
            return false;
        }

        Array.ForEach([FileRole.Wal, FileRole.Shared, FileRole.Journal], role => files.Refresh(role));
        database.Position = database.Position >= 0 ? database.Position : FindFreePosition();
        if (database.Position == _databases.Count)
        {
            _databases.Add(null);
        }

        if (database.Position == DatabasesMax * 9 / 10)
        {
            Report(Finding.Limitation, $"The application has reached 90% of the limit of {DatabasesMax} databases.");
        }

        _databases[database.Position] = database;
        var settings = new GuardSettings((byte)database.Position, database.Name, isReplicated, _keepsWal);
        (database.Files, database.Guard) = (files, new DatabaseGuard(settings, files, _calls, _node));
        database.PollAt = 0;
        database.Guard.SetMajority(_hasMajority);
        _candidates.Remove(files.Main);
        return true;
    }

    private bool TryPrepareRelease(DatabasePath database, int ownDescriptors)
    {
        // Rules 1 have no way to replace a database, apart from one that the cluster doesn't have yet.
        DatabaseGuard guard = database.Guard!;
        if (
            (_rules < 2 && guard.IsReplicated)
            || DatabaseDescriptors.CountConnections(database.Files!.Main) > ownDescriptors
        )
        {
            return false;
        }

        bool isPrepared = !guard.IsBusy && (guard.AwaitsFirstRollback || guard.TryCheckpoint());
        IsReleaseDelayed = !isPrepared && guard.IsBusy;
        return isPrepared;
    }

    private void Release(DatabasePath database, int thread)
    {
        DatabaseGuard guard = database.Guard!;
        _past = (_past.Commits + guard.Commits, _past.Repairs + guard.Repairs, _past.Refused + guard.Refused);
        _released.Add(database.Real, database.Files!.ReadStamp(out _), thread, Now);
        database.Files.Dispose();
        (database.Guard, database.Files, database.LastStamp) = (null, null, default);
        _databases[database.Position] = database.Named is null ? null : database;
        _node.Post(
            new MessageHeader(database.Name.Length, (byte)SupervisorMessage.Hint, 0, (ushort)HintKind.Released, 0),
            database.Name
        );
    }
}
