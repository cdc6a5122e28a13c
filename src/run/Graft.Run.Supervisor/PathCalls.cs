using System.Text;

namespace Graft.Run.Supervisor;

/// <summary>Handles the intercepted calls that refer to files by path.</summary>
/// <param name="listener">The source of the calls.</param>
/// <param name="databases">Decides the calls on database files.</param>
/// <param name="roots">The replicated directories.</param>
/// <param name="files">Is notified of the calls on other files.</param>
/// <param name="refusals">Fails unsupported calls.</param>
/// <param name="superJournals">Refuses commits across databases.</param>
/// <param name="tracker">Follows the changes to other files, if there are replicated directories.</param>
internal sealed class PathCalls(
    CallListener listener,
    IGuardedDatabases databases,
    RunRoots roots,
    OrdinaryFiles files,
    CallRefusals refusals,
    SuperJournals superJournals,
    WriteTracker? tracker
)
{
    private readonly CallerPath _path = new();
    private readonly CallerPath _target = new();

    /// <summary>The calls that must be handled again soon, because a database is busy.</summary>
    internal Queue<Notification> Delayed { get; } = [];

    internal void Open(in Notification call)
    {
        OpenArguments open = OpenArguments.Read(call);
        bool writes = (open.Flags & (Linux.WriteOnly | Linux.ReadWrite | Linux.Truncate)) != 0;
        bool creates = (open.Flags & Linux.Create) != 0;
        bool isExclusive = (open.Flags & Linux.CreateNew) == Linux.CreateNew;
        PathOutcome outcome =
            (writes || creates) && (open.Flags & (Linux.PathOnly | Linux.DirectoryOnly)) == 0
                ? _path.Resolve(call.Process, open)
                : PathOutcome.Invalid;
        bool exists = outcome == PathOutcome.Exists;
        if (outcome == PathOutcome.Hidden && open.IsLikeSqlite)
        {
            refusals.RefuseHidden(call, Linux.AccessDenied);
            return;
        }

        if (outcome == PathOutcome.Hidden && tracker?.TryRefuseHiddenOpen(call, open.Flags) == true)
        {
            return;
        }

        if (exists ? isExclusive || _path.Status.Kind != FileKind.Regular : outcome != PathOutcome.Missing)
        {
            Pass(call, outcome);
            return;
        }

        if (writes && databases.IsBeingReplaced(_path.Real, call.Process))
        {
            Delayed.Enqueue(call);
            return;
        }

        if (writes && TryFind(_path, open.Flags, out int database, out FileRole role))
        {
            // SQLite opens none of these files with O_TRUNC or O_EXCL, so the caller is copying a file into place.
            if ((open.Flags & Linux.Truncate) == 0 && !isExclusive)
            {
                OpenDatabase(call, open, database, role);
                return;
            }

            if (!TryRelease(call, _path))
            {
                return;
            }
        }

        if (exists ? writes : creates)
        {
            files.OnOpen(_path);
            if (tracker?.TryOpen(call, _path, open) == true)
            {
                return;
            }
        }

        listener.Continue(call.Id);
    }

    internal void Truncate(in Notification call)
    {
        PathOutcome outcome = _path.Resolve(call.Process, Linux.WorkingDirectory, call.Argument0, followsLink: true);
        if (outcome != PathOutcome.Exists || _path.Status.Kind != FileKind.Regular)
        {
            Pass(call, outcome);
        }
        else if (TryRelease(call, _path))
        {
            files.OnWrite(_path);
            tracker?.OnTruncate(_path, call.Argument1);
            listener.Continue(call.Id);
        }
    }

    /// <summary>Handles an <c>ftruncate</c> that empties a database in order to replace it.</summary>
    /// <param name="call">The call.</param>
    /// <param name="database">The database.</param>
    /// <param name="flags">The status flags of the call's descriptor.</param>
    internal void Overwrite(in Notification call, int database, int flags)
    {
        byte[] path = Encoding.UTF8.GetBytes(databases.PathOf(database));
        if (databases.TryRelease(path, call.Process, ownDescriptors: DatabaseDescriptors.IsConnection(flags) ? 1 : 0))
        {
            tracker?.OnOverwrite(path);
            listener.Continue(call.Id);
        }
        else
        {
            DelayOrRefuse(call, path);
        }
    }

    internal void Unlink(in Notification call, int directory, ulong path)
    {
        PathOutcome outcome = _path.Resolve(call.Process, directory, path, followsLink: false);
        if (outcome != PathOutcome.Exists || _path.Status.Kind == FileKind.Directory)
        {
            PassRemoval(call, outcome);
        }
        else if (TryFind(_path, 0, out int database, out FileRole role) && role != FileRole.Main)
        {
            databases.Handle(database, new HeldCall(call.Id, call.Process, FileOperation.Unlink, role));
        }
        else if (!superJournals.TryRefuseDeletion(call, _path) && MayReplace(call, _path) && TryRelease(call, _path))
        {
            files.OnDelete(call.Process, _path);
            tracker?.OnReplace(_path);
            listener.Continue(call.Id);
        }
    }

    // The kernel refuses to remove a directory that contains a database or a replicated directory.
    internal void RemoveDirectory(in Notification call, int directory, ulong path)
    {
        PathOutcome outcome = roots.HasDirectories
            ? _path.Resolve(call.Process, directory, path, followsLink: false)
            : PathOutcome.Invalid;
        if (outcome == PathOutcome.Hidden)
        {
            PassRemoval(call, outcome);
            return;
        }

        if (outcome == PathOutcome.Exists)
        {
            if (roots.IsRoot(_path.Real))
            {
                refusals.RefuseRedirection(call, _path.Real);
                return;
            }

            tracker?.OnReplace(_path);
            files.OnDelete(call.Process, _path);
        }

        listener.Continue(call.Id);
    }

    /// <param name="call">The call.</param>
    /// <param name="from">The old name, as a directory descriptor and the address of a path.</param>
    /// <param name="to">The new name.</param>
    /// <param name="flags">The flags of <c>renameat2</c>.</param>
    internal void Rename(
        in Notification call,
        (int Directory, ulong Path) from,
        (int Directory, ulong Path) to,
        ulong flags
    )
    {
        const ulong DoNotReplace = 1;
        const ulong Exchange = 2;
        PathOutcome outcome = _path.Resolve(call.Process, from.Directory, from.Path, followsLink: false);
        if (outcome != PathOutcome.Exists)
        {
            PassRemoval(call, outcome);
            return;
        }

        outcome = _target.Resolve(call.Process, to.Directory, to.Path, followsLink: false);
        if (outcome == PathOutcome.Exists ? (flags & DoNotReplace) != 0 : outcome != PathOutcome.Missing)
        {
            Pass(call, outcome);
        }
        else if (
            MayReplace(call, _path)
            && MayReplace(call, _target)
            && tracker?.TryRefuseNewName(call, _path.Status.Identity, _path, _target) != true
            && (
                (flags & Exchange) == 0
                || tracker?.TryRefuseNewName(call, _target.Status.Identity, _target, _path) != true
            )
            && tracker?.TryHoldIncoming(call, _path, _target, isLink: false) != true
            && TryRelease(call, _path)
            && TryRelease(call, _target)
        )
        {
            files.OnWrite(_target);
            tracker?.OnRename(_path, _target);
            files.OnRename(call.Process, _path, _target, isExchange: (flags & Exchange) != 0);
            listener.Continue(call.Id);
        }
    }

    // If opened through a hard link, a database would get a second journal or WAL that the supervisor doesn't watch.
    internal void Link(
        in Notification call,
        (int Directory, ulong Path) from,
        (int Directory, ulong Path) to,
        bool followsLink
    )
    {
        PathOutcome outcome = _path.Resolve(call.Process, from.Directory, from.Path, followsLink);
        if (
            outcome == PathOutcome.Exists
            && databases.TryFind(_path.Status.Identity, out int database, out _)
            && databases.IsPromoted(database)
        )
        {
            refusals.RefuseChange(call, databases.PathOf(database), "a hard link");
            return;
        }

        if (_target.Resolve(call.Process, to.Directory, to.Path, followsLink: false) == PathOutcome.Missing)
        {
            if (tracker?.TryHoldIncoming(call, _path, _target, isLink: true) == true)
            {
                return;
            }

            // With AT_EMPTY_PATH, the source is the descriptor itself (linkat(2)).
            FileStatus file = _path.Status;
            if (outcome == PathOutcome.Invalid && from.Directory >= 0)
            {
                ProcessFolder.TryExamine(call.Process, from.Directory, out file);
            }

            if (tracker?.TryRefuseNewName(call, file.Identity, _path, _target) == true)
            {
                return;
            }

            if (!_path.Real.IsEmpty)
            {
                files.OnLink(_path, file);
            }

            files.OnLink(_target, file);
            files.OnWrite(_target);
            tracker?.OnReplace(_target);
        }

        Pass(call, outcome);
    }

    private void OpenDatabase(in Notification call, in OpenArguments open, int database, FileRole role)
    {
        bool isCandidate = role == FileRole.Main && !databases.IsPromoted(database);
        int tracked = 0;
        if (isCandidate && tracker?.TryPrepareCandidate(call, _path, out tracked) == false)
        {
            return;
        }

        databases.Handle(
            database,
            new HeldCall(call.Id, call.Process, FileOperation.Open, role, Flags: open.Flags, Mode: open.Mode)
            {
                TrackedNumber = tracked,
            }
        );
        if (isCandidate)
        {
            tracker?.OnCandidateOpened(_path);
        }
    }

    // A call whose target is unknown might refer to a database, so it must fail.
    private void Pass(in Notification call, PathOutcome outcome)
    {
        if (outcome == PathOutcome.Hidden)
        {
            files.Legacy.OnHiddenCall();
        }

        _ = outcome == PathOutcome.Unknown ? listener.Finish(call.Id, Linux.TooManyFiles) : listener.Continue(call.Id);
    }

    private void PassRemoval(in Notification call, PathOutcome outcome)
    {
        if (outcome == PathOutcome.Hidden)
        {
            tracker?.OnHiddenRemoval();
        }

        Pass(call, outcome);
    }

    // An existing hard link or a bind mount gives a database another path, so the identity is checked too.
    private bool TryFind(CallerPath path, int openFlags, out int database, out FileRole role) =>
        (!path.Real.IsEmpty && databases.TryFind(path.Real, openFlags, out database, out role))
        || (databases.TryFind(path.Status.Identity, out database, out role) && databases.IsPromoted(database));

    // Refuses the call and returns false if the path leads to a replicated directory or a named database.
    private bool MayReplace(in Notification call, CallerPath path)
    {
        bool leadsToRoot = path.Status.Kind is FileKind.Directory or FileKind.Link && roots.LeadsToRoot(path.Real);
        if (leadsToRoot)
        {
            refusals.RefuseRedirection(call, path.Real);
        }

        return !leadsToRoot;
    }

    // Refuses the call and returns false if the path belongs to a database that is in use, or contains one.
    private bool TryRelease(in Notification call, CallerPath path)
    {
        bool isReleased = TryFind(path, 0, out int database, out _)
            ? databases.TryRelease(Encoding.UTF8.GetBytes(databases.PathOf(database)), call.Process)
            : path.Real.IsEmpty || databases.TryRelease(path.Real, call.Process);
        if (!isReleased)
        {
            DelayOrRefuse(call, path.Real);
        }

        return isReleased;
    }

    private void DelayOrRefuse(in Notification call, ReadOnlySpan<byte> path)
    {
        if (databases.IsReleaseDelayed)
        {
            Delayed.Enqueue(call);
        }
        else
        {
            refusals.RefuseReplacement(call, path);
        }
    }
}
