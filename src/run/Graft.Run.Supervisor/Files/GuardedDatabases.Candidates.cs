using System.Text;
using System.Text.Unicode;

namespace Graft.Run.Supervisor;

// Decides which files become databases.
internal sealed partial class GuardedDatabases
{
    private const int CandidatesMax = 4096;

    // The limit of the page log's commands.
    private const int NameBytesMax = 255;

    // The files that the application has opened as SQLite would, oldest first.
    private readonly Dictionary<FileIdentity, DatabasePath> _candidates = [];
    private readonly Queue<FileIdentity> _candidateOrder = [];

    // The result of the last search, if that file has no guard.
    private DatabasePath? _found;

    /// <summary>
    /// Promotes the named files that were put in place without being opened, and returns whether the cluster has every
    /// database. Until then, the call must be repeated.
    /// </summary>
    /// <param name="problem">Receives the reason why a database can't be replicated, or null.</param>
    internal bool TrySendAll(out string? problem)
    {
        bool isSent = true;
        problem = null;
        for (int position = 0; position < _databases.Count; position++)
        {
            if (_databases[position] is { Guard: null } named)
            {
                if (IsBeingReplaced(named.Real))
                {
                    isSent = false;
                    continue;
                }

                PromoteIfComplete(named, mustBeStable: false);
            }

            DatabasePath? database = _databases[position];
            if (database?.Guard is { IsUnsent: true, IsUnsendable: true })
            {
                // The obstacle may have been removed since the last poll.
                database.Guard.Poll(TimerNow);
            }

            if (database?.Guard is { IsUnsent: true, IsUnsendable: false } guard)
            {
                isSent = false;
                problem ??= guard.WasRepairRefused
                    ? $"{database} could not be replicated. The node's log has the reason"
                    : null;
            }
            else if (database is { IsRoot: true } && (database.Guard?.IsUnsent ?? database.LastStamp.Length > 0))
            {
                // Inside a replicated directory, such a file and its journal are replicated as ordinary files.
                isSent = false;
                problem ??= database.Guard switch
                {
                    { AwaitsFirstRollback: true } =>
                        $"{database} has a hot journal. If the journal belongs to this file, open the database with "
                            + "SQLite to roll it back. Otherwise delete the journal, or copy in the database that it "
                            + "belongs to",
                    { HasHotJournal: true } =>
                        $"{database} has a hot journal. Open the database with SQLite to roll the journal back",
                    _ => $"{database} is not a complete SQLite database",
                };
            }
        }

        return isSent;
    }

    private bool TryFindCandidate(FileIdentity file) => _candidates.TryGetValue(file, out _found);

    // Returns the database or candidate that an open refers to, or null for an ordinary file.
    private DatabasePath? FindForOpen(ReadOnlySpan<byte> main, DatabasePath? named, FileRole role, int flags)
    {
        // SQLite uses none of O_WRONLY, O_EXCL, O_TRUNC, O_APPEND, O_DIRECTORY and O_SYNC for these files.
        const int Unlike = Linux.WriteOnly | 0x80 | Linux.Truncate | 0x400 | 0x10000 | Linux.Synchronous;
        if ((flags & (Unlike | Linux.ReadWrite)) != Linux.ReadWrite || role == FileRole.Shared)
        {
            return null;
        }

        FileStatus status = DatabasePath.Examine(main);
        if (_files.TryGetValue(status.Identity, out (DatabasePath Database, FileRole Role) known))
        {
            // Under a hard link's name, SQLite would use other sidecars than the guard.
            _found = new DatabasePath(main.ToArray(), []);
            return known.Role != FileRole.Main ? null
                : known.Database.IsSameEntry(main) ? known.Database
                : _found;
        }

        _found = named ?? FindMovedNamed(main) ?? (FindName(main) is { } name ? new(main.ToArray(), name) : null);
        if (_found is null || status.Kind != FileKind.Regular)
        {
            return role == FileRole.Main && status.Identity == default ? _found : null;
        }

        using DatabaseFiles? files = TryInspect(_found);
        bool isNamed = _found.Named is not null;
        bool isSqlite =
            role == FileRole.Main
                ? isNamed || status.Length == 0 || files?.HasHeader() == true
                : isNamed
                    || files?.HasHeader() == true
                    || files?.IsLockedBySqlite == true
                    || (status.Length == 0 && _candidates.ContainsKey(status.Identity));
        return isSqlite && files is not null ? _found : null;
    }

    // The application may have created a link on the way to a named database that didn't exist at the start.
    private DatabasePath? FindMovedNamed(ReadOnlySpan<byte> main)
    {
        for (int position = 0; position < _databases.Count; position++)
        {
            if (TryResolveAgain(position) is { } named && main.SequenceEqual(named.Real))
            {
                return named;
            }
        }

        return null;
    }

    private DatabasePath? TryResolveAgain(int position)
    {
        if (_databases[position] is not { Guard: null, Named: { } path } named)
        {
            return null;
        }

        try
        {
            DatabasePath resolved = Resolve(path, position);
            return _databases[position] = FindByPath(resolved.Real) is null ? resolved : named;
        }
        catch (IOException)
        {
            // The links form a loop, so the application can't open the file either.
            return null;
        }
    }

    private DatabaseFiles? TryInspect(DatabasePath database)
    {
        var files = new DatabaseFiles(database.Real, _calls) { IsReadOnly = true };
        try
        {
            return files.Refresh(FileRole.Main) ? files : null;
        }
        catch (IOException)
        {
            // The application has at most the supervisor's permissions, so its own open fails too.
            return null;
        }
    }

    private void HandleUnguarded(in HeldCall call)
    {
        DatabasePath path = _found!;
        if (path.Name.Length == 0)
        {
            Refuse(
                call,
                path,
                Linux.AccessDenied,
                "it is a hard link to a replicated database. Use the original path."
            );
        }
        else if (call is { Operation: FileOperation.Open, Role: FileRole.Main })
        {
            OpenCandidate(call, path);
        }
        else if (call.Operation == FileOperation.Open || IsSqliteWrite(call, path))
        {
            PromoteFor(call, path);
        }
        else
        {
            _calls.Continue(call);
        }
    }

    private void OpenCandidate(in HeldCall call, DatabasePath path)
    {
        if (!_calls.TryOpen(call, path.Real, out FileIdentity file))
        {
            return;
        }

        if (!_candidates.ContainsKey(file))
        {
            _candidateOrder.Enqueue(file);
        }

        _candidates[file] = path;
        if (_candidateOrder.Count > CandidatesMax)
        {
            _candidates.Remove(_candidateOrder.Dequeue());
        }

        if (path.Named is not null)
        {
            PromoteIfComplete(path, mustBeStable: false);
        }
    }

    // Without a journal file, the lock is the only sign that SQLite is writing.
    private bool IsSqliteWrite(in HeldCall call, DatabasePath path)
    {
        if (call.Operation != FileOperation.Write)
        {
            return false;
        }

        using DatabaseFiles? files = TryInspect(path);
        return IsLockedCandidate(files, path)
            && files!.HasExclusiveLock(call)
            && (FindByPath(path.Real) ?? path) == path;
    }

    // The path may lead to another file by now.
    private bool IsLockedCandidate(DatabaseFiles? files, DatabasePath path) =>
        files is { IsLockedBySqlite: true } && _candidates.GetValueOrDefault(files.Main) == path;

    private void PromoteFor(in HeldCall call, DatabasePath path)
    {
        const int NoSpace = 28;
        const int NameTooLong = 36;
        FileIdentity main = DatabasePath.Examine(path.Real).Identity;
        if (!_candidates.ContainsKey(main) && DatabaseDescriptors.HasOtherWriter(call.Process, main))
        {
            Refuse(
                call,
                path,
                Linux.AccessDenied,
                "the process opened the file in a way that Graft doesn't recognize as SQLite's, for example with "
                    + "O_TRUNC or O_EXCL, or the file is encrypted."
            );
        }
        else if (path.Name.Length > NameBytesMax || !Utf8.IsValid(path.Name))
        {
            Refuse(
                call,
                path,
                NameTooLong,
                $"its path in the directory must be UTF-8 of at most {NameBytesMax} bytes."
            );
        }
        else if (path.Position < 0 && FindFreePosition() < 0)
        {
            Refuse(call, path, NoSpace, $"a cluster has at most {DatabasesMax} databases. Delete or --exclude some.");
        }
        else if (TryPromote(path))
        {
            path.Guard!.Announce();
            path.Guard.Handle(call);
        }
        else
        {
            _calls.Complete(call, -Linux.NoEntry);
        }
    }

    // A named file is a database even if the application only copies it into place, or only reads it.
    private void PromoteIfComplete(DatabasePath named, bool mustBeStable)
    {
        named = TryResolveAgain(named.Position) ?? named;
        FileStamp before = named.LastStamp;
        named.LastStamp = DatabasePath.Examine(named.Real).Stamp;
        if (named.LastStamp.Length == 0 || (mustBeStable && named.LastStamp != before))
        {
            return;
        }

        using DatabaseFiles? files = TryInspect(named);
        if (
            files is not null
            && DatabaseHeader.Read(files).IsComplete
            && !IsSidecarBeingCopied(named)
            && TryPromote(named)
        )
        {
            named.Guard!.Announce();
        }
    }

    // A guard wouldn't see the rest of the copy, and would take the file for a complete database in the meantime.
    private static bool IsSidecarBeingCopied(DatabasePath named)
    {
        return IsBeingCopied([.. named.Real, .. "-journal"u8]) || IsBeingCopied([.. named.Real, .. "-wal"u8]);

        static bool IsBeingCopied(ReadOnlySpan<byte> path) =>
            DatabasePath.Examine(path) is { Kind: FileKind.Regular } file
            && DatabaseDescriptors.HasOtherWriterInRun(file.Identity);
    }

    private void Refuse(in HeldCall call, DatabasePath path, int error, string reason)
    {
        _past.Refused++;
        _calls.Complete(call, -error);
        string text = $"The application can't use the SQLite database {path}, because it can't be replicated: {reason}";
        Report(Finding.Refusal, text);
    }

    private void Report(Finding finding, string text)
    {
        byte[] body = Encoding.UTF8.GetBytes(text);
        _node.Post(new MessageHeader(body.Length, (byte)SupervisorMessage.Found, 0, 0, (ulong)finding), body);
    }
}
