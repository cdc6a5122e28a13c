namespace Graft.Run.Files;

/// <summary>
/// Makes the local directories equal to the tree while the application isn't running on this machine, so that a
/// failover needn't copy them. Not thread-safe.
/// </summary>
/// <remarks>
/// A local file is overwritten or deleted only if the manifest shows that its contents were replicated, by a log entry
/// that the replica has applied. Any other file is moved aside. Databases, their companions, excluded paths and
/// <see cref="ForeignFiles"/> are left alone.
/// </remarks>
internal sealed class TreeMirror(SyncContext context)
{
    private const int ChunkBytes = 256 << 10;
    private const ushort OwnerAccess = 0x1C0;

    private readonly byte[] _local = new byte[ChunkBytes];
    private readonly byte[] _replica = new byte[ChunkBytes];

    // The directories whose mode or modification time the current pass has changed.
    private readonly HashSet<TreePath> _touched = [];

    // The roots that a full pass has made current.
    private readonly HashSet<TreePath> _mirrored = [];
    private ulong _cursor;
    private IOException? _failure;
    private CancellationToken _cancellation;

    private ILocalTree Local => context.Local;

    private MovedCopies Moved => field ??= new MovedCopies(context, BeginChange);

    private ForeignFiles Foreign => field ??= new ForeignFiles(context, IsUnreplicated);

    /// <summary>Returns whether the tree has all of a root, and no run has bypassed it since the import.</summary>
    internal static bool IsComplete(ITreeReader tree, TreePath root) =>
        tree.TryFind(root, out TreeEntry entry)
        && entry is { Kind: TreeEntryKind.Directory, IsIncomplete: false, IsDropped: false };

    /// <summary>Checks every local file against the tree.</summary>
    /// <exception cref="IOException">Some file could not be updated. The others were.</exception>
    internal void CompareAll(CancellationToken cancellation)
    {
        _mirrored.Clear();
        context.Manifest.BeginSweep();
        Update(cancellation);
        if (_mirrored.Count == context.Roots.Count)
        {
            context.Manifest.EndSweep(context.ListOtherRoots());
        }
    }

    /// <summary>Applies the changes of the tree since the last call.</summary>
    /// <exception cref="IOException">Some file could not be updated. The others were.</exception>
    internal void Update(CancellationToken cancellation)
    {
        (_failure, _cancellation) = (null, cancellation);
        Foreign.BeginPass();
        _mirrored.RemoveWhere(root => !IsComplete(context.Tree, root));
        TreePath[] changed =
        [
            .. context.Tree.ChangedSince(_cursor, out _cursor).Where(path => _mirrored.Contains(path.Root)),
        ];
        Array.ForEach(changed, path => Moved.Park(path, MayPark));
        Array.ForEach(changed, path => Visit(path, isDeep: false));
        Array.ForEach(Moved.TakeUnused(), path => Visit(path, isDeep: false));
        TreePath[] added =
        [
            .. context.Roots.Where(root => !_mirrored.Contains(root) && IsComplete(context.Tree, root)),
        ];
        Array.ForEach(added, root => Visit(root, isDeep: true));
        RestoreDirectories();
        if (_failure is not null)
        {
            _mirrored.Clear();
            throw _failure;
        }

        _mirrored.UnionWith(added);
        if (context.Manifest.NeedsVerification && _mirrored.Count > 0)
        {
            context.Manifest.MarkVerified(context.NowNs);
        }
    }

    private bool MayPark(TreePath path, LocalStatus status)
    {
        Foreign.ThrowIfInDataDirectory(path, status);
        Foreign.ThrowIfLocked(path);
        return !IsIgnored(path, isDirectory: false) && MayDiscard(path, status);
    }

    private void Visit(TreePath path, bool isDeep)
    {
        _cancellation.ThrowIfCancellationRequested();
        try
        {
            context.Tree.TryFind(path, out TreeEntry entry);

            // The tree can change during a pass. A parent that is missing here is reported by the next one.
            if (
                !IsIgnored(path, entry.Kind == TreeEntryKind.Directory)
                && (isDeep || path.IsRoot || Local.Stat(path.Parent).Kind == LocalKind.Directory)
            )
            {
                Write(path, entry, Local.Stat(path), isDeep);
            }
        }
        catch (IOException exception)
        {
            _failure ??= exception;
        }
    }

    private bool IsIgnored(TreePath path, bool isDirectory) =>
        context.IsExcluded(path, isDirectory) || DatabaseCompanions.IsCompanion(path, IsDatabase);

    private bool IsDatabase(TreePath path) =>
        context.Tree.TryFind(path, out TreeEntry entry) && entry.Kind == TreeEntryKind.Database;

    private void Write(TreePath path, TreeEntry entry, LocalStatus status, bool isDeep)
    {
        Foreign.ThrowIfInDataDirectory(path, status);
        switch (entry.Kind)
        {
            case TreeEntryKind.Directory:
                WriteDirectory(path, entry, status, isDeep);
                break;
            case TreeEntryKind.Database:
                RemoveOrdinaryVersion(path, status);
                break;
            case TreeEntryKind.File or TreeEntryKind.Link:
                if (Moved.HasCopyFor(path))
                {
                    MakeRoom(path, status);
                    Moved.Place(path);
                    status = Local.Stat(path);
                }

                Moved.Remember(path, entry);
                if (context.Manifest.IsCurrent(path, status, entry) && !context.Manifest.IsUnverified(status))
                {
                    UpdateAttributes(path, entry, status);
                }
                else
                {
                    WriteFile(path, status);
                }

                break;
            case var _ when !path.IsRoot && !Moved.IsParked(path):
                Remove(path, status);
                break;
        }
    }

    private void WriteDirectory(TreePath path, TreeEntry entry, LocalStatus status, bool isDeep)
    {
        if (status.Kind != LocalKind.Directory)
        {
            MakeRoom(path, status);
            Local.CreateDirectory(path);
            isDeep = true;
        }

        if (status.Kind != LocalKind.Directory || Differ(status, entry))
        {
            _touched.Add(path);
        }

        HashSet<TreePath> extra = [.. (Local.List(path) ?? []).Select(static name => new TreePath(name))];
        IReadOnlyList<(byte[] Name, TreeEntry Entry)> children = context.Tree.List(path);
        byte[][] absent =
        [
            .. children.Select(static child => child.Name).Where(name => !extra.Remove(new TreePath(name))),
        ];

        // Deletions come first, to free space.
        foreach (TreePath name in extra)
        {
            Visit(path.Child(name.Bytes.Span), isDeep: true);
        }

        foreach (byte[] name in isDeep ? children.Select(static child => child.Name) : absent)
        {
            Visit(path.Child(name), isDeep: true);
        }
    }

    private void WriteFile(TreePath path, LocalStatus status)
    {
        using ITreeContent? content = context.Tree.Open(path);
        if (content?.Entry is not { Kind: TreeEntryKind.File or TreeEntryKind.Link } entry)
        {
            return;
        }

        // A file that should be current and isn't has lost writes in a crash, or was written twice in one clock tick.
        bool isCurrent = context.Manifest.IsCurrent(path, status, entry);
        bool isReplicated = !isCurrent && MayDiscard(path, status);
        bool isPatched =
            isReplicated
            && status is { Kind: LocalKind.File, Links: 1 }
            && status.Size > context.SmallFileBytes
            && entry.Kind == TreeEntryKind.File;
        if (isPatched)
        {
            Patch(path, status, content);
        }
        else if (!HasContents(path, status, content) || (status.Links > 1 && !isCurrent && Differ(status, entry)))
        {
            Replace(path, status, content, isReplicated || (status.Links > 1 && HasContents(path, status, content)));
            return;
        }

        Local.SetAttributes(path, entry.Attributes);
        context.Manifest.Add(path, Local.Stat(path), entry.Version);
    }

    private void UpdateAttributes(TreePath path, in TreeEntry entry, in LocalStatus status)
    {
        if (Differ(status, entry))
        {
            context.Manifest.BeginWriting(path, status);
            Local.SetAttributes(path, entry.Attributes);
            context.Manifest.Add(path, Local.Stat(path), entry.Version);
        }
    }

    private bool Differ(in LocalStatus status, in TreeEntry entry) =>
        status.Attributes.ModifiedNs != entry.Attributes.ModifiedNs
        || (status.Kind != LocalKind.Link && status.Attributes.Mode != entry.Attributes.Mode)
        || (
            Local.CanSetOwner
            && (status.Attributes.User, status.Attributes.Group) != (entry.Attributes.User, entry.Attributes.Group)
        );

    private bool HasContents(TreePath path, in LocalStatus status, ITreeContent content)
    {
        if (content.Entry.Kind == TreeEntryKind.Link)
        {
            return Local.ReadLink(path) is { } target && target.AsSpan().SequenceEqual(ReadTarget(content));
        }

        if (status.Kind != LocalKind.File || status.Size != content.Entry.Size)
        {
            return false;
        }

        using ILocalFile? file = Local.Open(path, isWritable: false);
        for (
            long offset = 0;
            file is not null && (offset = file.SkipHoles(content, offset)) < status.Size;
            offset += ChunkBytes
        )
        {
            _cancellation.ThrowIfCancellationRequested();
            if (
                !_local
                    .AsSpan(0, file.Read(offset, _local))
                    .SequenceEqual(_replica.AsSpan(0, content.Read(offset, _replica)))
            )
            {
                return false;
            }
        }

        return file is not null;
    }

    private ReadOnlySpan<byte> ReadTarget(ITreeContent link) => _replica.AsSpan(0, link.Read(0, _replica));

    // Rewriting a large log or upload at every change would take time and disk space in proportion to its size.
    private void Patch(TreePath path, in LocalStatus status, ITreeContent content)
    {
        const ushort OwnerReadsAndWrites = 0x180;
        Foreign.ThrowIfLocked(path);
        ulong version = context.Manifest.FindVerifiedVersion(path, status);
        context.Manifest.BeginWriting(path, status);
        Local.SetAttributes(path, status.Attributes with { Mode = OwnerReadsAndWrites });
        using ILocalFile file = Local.Open(path, isWritable: true)
            ?? throw new IOException($"{Local.Describe(path)} was replaced while Graft was updating it.");
        Copy(content, file, status.Size, content.ListChangesSince(version));
    }

    // Readers on this machine see either the old file or the new one.
    private void Replace(TreePath path, LocalStatus status, ITreeContent content, bool isReplicated)
    {
        Foreign.ThrowIfLocked(path);
        BeginChange(path.Parent);
        TreePath temporary = path.Parent.Child(".graft-mirror"u8);
        while (context.Tree.TryFind(temporary, out _) || Local.Stat(temporary).Kind != LocalKind.Missing)
        {
            temporary = path.Parent.Child([.. temporary.Name.Span, (byte)'_']);
        }

        try
        {
            if (content.Entry.Kind == TreeEntryKind.Link)
            {
                Local.CreateLink(temporary, ReadTarget(content));
                context.Manifest.BeginWriting(temporary, Local.Stat(temporary));
            }
            else
            {
                using ILocalFile file = Local.Create(temporary);
                context.Manifest.BeginWriting(temporary, file.Stat());
                Copy(content, file, oldSize: 0, changes: null);
            }

            Local.SetAttributes(temporary, content.Entry.Attributes);
            context.Manifest.Add(path, Local.Stat(temporary), content.Entry.Version);
            if (status.Kind == LocalKind.Directory)
            {
                MakeRoom(path, status);
            }
            else if (!isReplicated && HasData(status) && !Planted.UnknownFileOverwritten)
            {
                SetAside(path, status);
            }

            Local.Rename(temporary, path);
            context.Manifest.AbandonWriting(path, status);
        }
        catch (Exception exception) when (exception is IOException or OperationCanceledException)
        {
            context.Manifest.AbandonWriting(temporary, Local.Stat(temporary));
            Local.Delete(temporary);
            throw;
        }
    }

    // Writes only the chunks that differ, so the holes of a sparse file stay holes.
    private void Copy(ITreeContent content, ILocalFile file, long oldSize, IReadOnlyList<(long From, long To)>? changes)
    {
        file.SetLength(content.Entry.Size);
        long offset = 0;
        foreach ((long from, long to) in changes ?? [(0, long.MaxValue)])
        {
            long end = Math.Min(to, content.Entry.Size);
            for (offset = Math.Max(offset, from); offset < end && (offset = file.SkipHoles(content, offset)) < end; )
            {
                _cancellation.ThrowIfCancellationRequested();
                int length = (int)Math.Min(ChunkBytes, end - offset);
                Span<byte> wanted = _replica.AsSpan(0, content.Read(offset, _replica.AsSpan(0, length)));
                if (
                    offset < oldSize
                        ? !wanted.SequenceEqual(_local.AsSpan(0, file.Read(offset, _local.AsSpan(0, length))))
                        : wanted.ContainsAnyExcept((byte)0)
                )
                {
                    file.Write(offset, wanted);
                }

                offset += length;
            }
        }
    }

    // The database's own code would find this file unknown, and raise an alert.
    private void RemoveOrdinaryVersion(TreePath database, LocalStatus status)
    {
        if (status.Kind is LocalKind.Directory or LocalKind.Link)
        {
            MakeRoom(database, status);
            return;
        }

        (TreePath Path, LocalStatus Status)[] files =
        [
            .. DatabaseCompanions
                .FilesOf(database)
                .Select(path => (Path: path, Status: Local.Stat(path)))
                .Where(static file => file.Status.Kind != LocalKind.Missing),
        ];
        if (
            files.Length > 0
            && Array.TrueForAll(files, file =>
                context.Manifest.IsOrdinaryCopy(file.Path, file.Status) && !IsLost(file.Path, file.Status)
            )
        )
        {
            Foreign.ThrowIfLocked(database);
            BeginChange(database.Parent);
            Array.ForEach(files, file => Local.Delete(file.Path));
        }
    }

    // Unlike Remove, also takes away what is excluded or special, because the tree needs the name.
    private void MakeRoom(TreePath path, LocalStatus status)
    {
        BeginChange(path.Parent);
        Remove(path, status);
        if (Local.Stat(path) is { Kind: not LocalKind.Missing } rest)
        {
            if (rest.Kind == LocalKind.Special)
            {
                Local.Delete(path);
            }
            else
            {
                Foreign.ThrowIfAnyInUse(path);
                SetAside(path, rest);
            }
        }
    }

    private void Remove(TreePath path, LocalStatus status)
    {
        if (
            status.Kind is LocalKind.Missing or LocalKind.Special
            || IsIgnored(path, status.Kind == LocalKind.Directory)
        )
        {
            return;
        }

        Foreign.ThrowIfInDataDirectory(path, status);
        Foreign.ThrowIfLocked(path);
        BeginChange(path.Parent);
        if (status.Kind == LocalKind.Directory)
        {
            foreach (TreePath child in (Local.List(path) ?? []).Select(name => path.Child(name)))
            {
                _cancellation.ThrowIfCancellationRequested();
                Remove(child, Local.Stat(child));
            }
        }
        else if (HasData(status) && !MayDiscard(path, status))
        {
            SetAside(path, status);
            return;
        }

        Local.Delete(path);
        context.Manifest.AbandonWriting(path, status);
    }

    private static bool HasData(in LocalStatus status) =>
        status.Kind == LocalKind.Link || status is { Kind: LocalKind.File, Size: > 0 };

    private bool IsUnreplicated(TreePath path, LocalStatus status) =>
        HasData(status) && !IsIgnored(path, isDirectory: false) && !IsDatabase(path) && !IsReplicated(path, status);

    private bool MayDiscard(TreePath path, in LocalStatus status) =>
        IsReplicated(path, status) && FindUnreplicatedWal(path) is null;

    private bool IsReplicated(TreePath path, in LocalStatus status) =>
        context.Manifest.IsReplicated(path, status) && !IsLost(path, status);

    // A record only shows that a file was published once. If the replica's history lacks that publication, the
    // application never deleted or overwrote the contents, and this may be their only copy.
    private bool IsLost(TreePath path, in LocalStatus status) =>
        context.Manifest.FindIndex(path, status) is > 0 and ulong index
        && (index > context.Tree.LastIndex || context.IsLostEntry(index));

    // Lost contents were confirmed to the application, so they need an alert, and must never be pruned.
    private bool IsUnconfirmed(TreePath path, in LocalStatus status) =>
        context.Manifest.IsInterrupted(status) && !IsLost(path, status);

    // A WAL contains only changed pages, so its commits can be recovered only with the same version of the main file.
    private TreePath? FindUnreplicatedWal(TreePath database) =>
        DatabaseCompanions.WalOf(database) is { IsValid: true } wal
        && Local.Stat(wal) is { Kind: LocalKind.File, Size: > 0 } status
        && !IsReplicated(wal, status)
        && !IsIgnored(wal, isDirectory: false)
        && Local.Stat(database).Kind == LocalKind.File
            ? wal
            : (TreePath?)null;

    // An interrupted run may have moved a directory between roots, which doesn't change the ctime of its files.
    private bool HasLeftOtherRoot(TreePath path, LocalStatus status) =>
        context.Manifest.NeedsVerification
        && context.Roots.Any(root => root != path.Root && IsReplicated(root, status));

    private void SetAside(TreePath path, in LocalStatus status)
    {
        TreePath database = DatabaseCompanions.DatabaseOf(path);
        if (status.Kind == LocalKind.File)
        {
            context.DeleteFormerDatabase?.Invoke(database);
        }

        if (FindUnreplicatedWal(database) is { } wal && (path == wal || path == database))
        {
            // The flag selects the folder, so both files need the same value.
            LocalStatus main = Local.Stat(database);
            bool isInterrupted =
                IsUnconfirmed(wal, Local.Stat(wal)) && (IsUnconfirmed(database, main) || IsReplicated(database, main));
            Local.SetAside(database, isInterrupted);
            Local.SetAside(wal, isInterrupted);
        }
        else if (Local.Stat(path).Kind != LocalKind.Missing)
        {
            Local.SetAside(path, IsUnconfirmed(path, status) || HasLeftOtherRoot(path, status));
            return;
        }

        // The database's other files are gone too, and this pass may already have found them up to date.
        foreach (TreePath file in DatabaseCompanions.FilesOf(database))
        {
            if (file != path && context.Tree.TryFind(file, out _))
            {
                Visit(file, isDeep: false);
            }
        }
    }

    private void BeginChange(TreePath directory)
    {
        _touched.Add(directory);
        if (
            !Local.CanSetOwner
            && Local.Stat(directory) is { Kind: LocalKind.Directory, Attributes: var attributes }
            && (attributes.Mode & OwnerAccess) != OwnerAccess
        )
        {
            Local.SetAttributes(directory, attributes with { Mode = (ushort)(attributes.Mode | OwnerAccess) });
        }
    }

    private void RestoreDirectories()
    {
        foreach (TreePath path in _touched.OrderByDescending(static directory => directory.Bytes.Length))
        {
            try
            {
                if (
                    context.Tree.TryFind(path, out TreeEntry entry)
                    && entry.Kind == TreeEntryKind.Directory
                    && Local.Stat(path) is { Kind: LocalKind.Directory } status
                    && Differ(status, entry)
                )
                {
                    Local.SetAttributes(path, entry.Attributes);
                }
            }
            catch (IOException exception)
            {
                _failure ??= exception;
            }
        }

        _touched.Clear();
    }
}
