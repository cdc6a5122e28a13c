using Graft.Run.Files;
using Graft.Run.Supervisor;

namespace Graft.Run;

/// <summary>
/// Keeps the files that the cluster doesn't have, in <c>DATA/aside</c>, until the operator deletes them. That is
/// outside the application's directories, so a web server doesn't serve them.
/// </summary>
/// <remarks>
/// Graft itself deletes only some of the <see cref="UnconfirmedCopies"/>. Thread-safe.
/// </remarks>
/// <param name="home">The node's data directory.</param>
/// <param name="time">The clock.</param>
/// <param name="report">Logs a message, given whether it is a warning.</param>
internal sealed class AsideFolder(string home, TimeProvider time, Action<string, bool> report)
{
    private const string Name = "aside";
    private const string NotReplicated = ".not-replicated";
    private const int NotesMax = 2;

    private readonly string _path = Path.GetFullPath(Path.Join(home, Name));

    // A file that lists the roots that were moved aside as a whole, with the name of each root.
    private readonly string _directoryList = Path.Join(home, "program-directories-aside");

    // A file that lists the batches that may be pruned. Releases up to 0.5.0 promised to keep theirs.
    private readonly string _prunableList = Path.Join(home, "program-aside-prunable");

    // Held while the folder is open, so that pruning never overlaps with a move into the folder.
    private readonly Lock _gate = new();

    // The directory for the unconfirmed files of the current pass of the mirror, once it has found one.
    private AsideBatch? _current;
    private bool _needsPruning = true;
    private long _unconfirmedBytes;

    /// <summary>Counts the places with files that may be important, and describes all places.</summary>
    internal (int Count, string[] Notes) Describe()
    {
        try
        {
            string[] folders = Directory.Exists(_path)
                ? [.. Directory.GetDirectories(_path).Order(StringComparer.Ordinal)]
                : [];
            string[] alerts =
            [
                .. folders.Where(static folder => !IsUnconfirmed(folder)).Select(DescribeFolder),
                .. (File.Exists(_directoryList) ? File.ReadAllLines(_directoryList) : [])
                    .Distinct(StringComparer.Ordinal)
                    .Select(static line => line.Split('/', 2))
                    .Where(static parts => parts is [_, var aside] && Directory.Exists(aside))
                    .Select(static parts => DescribeDirectory(parts[0], parts[1])),
            ];
            return (alerts.Length, [.. alerts.TakeLast(NotesMax), .. DescribeUnconfirmed()]);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return (0, [$"Could not list {_path}. {exception.Message}"]);
        }
    }

    /// <inheritdoc cref="ILocalTree.SetAside"/>
    internal void Add(LinuxLocalTree source, TreePath path, bool isUnconfirmed)
    {
        using Lock.Scope scope = _gate.EnterScope();
        using LinuxLocalTree folder = Open();
        AsideBatch batch = isUnconfirmed ? _current ?? ChooseUnconfirmed() : AsideBatch.At(time.GetUtcNow(), false);
        while (!IsFree(folder, PathOf(batch).Child(path.Bytes.Span)))
        {
            batch = batch.Next;
        }

        if (isUnconfirmed)
        {
            (_current, _needsPruning) = (batch, true);
        }

        TreePath target = PathOf(batch).Child(path.Bytes.Span);
        bool isNew = folder.Stat(PathOf(batch)).Kind == LocalKind.Missing;
        if (isNew && isUnconfirmed)
        {
            File.WriteAllLines(_prunableList, [.. ListPrunable().Append(batch).Select(static each => each.Name)]);
        }

        CreateParents(folder, target);
        if (!source.TryRename(path, folder, target))
        {
            if (Linux.Error != FileCalls.OtherDevice)
            {
                throw source.Failure("move aside", path);
            }

            MoveAcrossDevices(source, path, folder, target);
        }

        if (isNew)
        {
            report(DescribeFolder(folder.Describe(PathOf(batch))), !isUnconfirmed);
        }
    }

    /// <summary>Checks that the folder has the space for those of the files that must be copied into it.</summary>
    /// <exception cref="IOException">The files can't be moved aside.</exception>
    internal void CheckSpace(LinuxLocalTree source, IEnumerable<UnpublishedFile> files)
    {
        using Lock.Scope scope = _gate.EnterScope();
        using LinuxLocalTree folder = Open();
        long needed = files
            .GroupBy(static file => file.Path.Parent)
            .Where(directory => IsOnOtherMount(source, directory.Key, folder))
            .Sum(static directory => directory.Sum(static file => file.Size));
        long free = Storage.DiskCapacity.Of(_path).FreeBytes;
        if (needed > free)
        {
            throw new IOException(
                "The application wasn't stopped, because it couldn't start again: its unreplicated files need "
                    + $"{Words.Bytes(needed)} in {_path}, and that file system has only {Words.Bytes(free)} free. "
                    + "Free space there, or move the largest new files out of the replicated directories."
            );
        }
    }

    /// <summary>Prunes the unconfirmed copies after a pass of the mirror, if there may be new ones.</summary>
    internal void EndPass()
    {
        // Only passes, which never overlap, use these fields.
        if (_needsPruning)
        {
            (_current, _needsPruning) = (null, false);
            string? failure = Inspect(copies =>
                copies.Prune([.. ListPrunable().Select(PathOf)], deletion => report(deletion, false))
            );
            if (failure is not null)
            {
                report($"Could not prune {_path}. {failure}", true);
            }
        }
    }

    /// <summary>Updates the size that <see cref="Describe"/> reports, because the operator may delete files.</summary>
    internal void Measure() => Inspect(static _ => { });

    /// <summary>Renames a directory that has replaced a root, so that the operator can adopt it as a whole.</summary>
    /// <remarks>If that is impossible, as for a mount point, the mirror moves each unknown file aside.</remarks>
    internal void AddRoot(ProgramRoot root)
    {
        try
        {
            if (Directory.Exists(root.Path) && Directory.EnumerateFileSystemEntries(root.Path).Any())
            {
                string aside = root.Path + NotReplicated;
                for (int number = 2; Path.Exists(aside); number++)
                {
                    aside = $"{root.Path}{NotReplicated}-{number}";
                }

                File.AppendAllLines(_directoryList, [$"{root.Name}/{aside}"]);
                Directory.Move(root.Path, aside);
                report(DescribeDirectory(root.Name, aside), true);
            }
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            report($"Could not move {root.Path} aside as a whole. {exception.Message}", true);
        }
    }

    private static bool IsUnconfirmed(string folder) =>
        folder.EndsWith(AsideBatch.UnconfirmedSuffix, StringComparison.Ordinal);

    private static TreePath PathOf(AsideBatch batch) => TreePath.Of($"{Name}/{batch.Name}");

    private LinuxLocalTree Open() => new([new ProgramRoot(Name, _path)], isReplicated: false);

    // Oldest first. A directory that the operator has renamed or replaced with a link isn't included, or ever pruned.
    private AsideBatch[] ListUnconfirmed() =>
        [
            .. (Directory.Exists(_path) ? Directory.GetDirectories(_path) : [])
                .Where(static folder => new DirectoryInfo(folder).LinkTarget is null)
                .Select(static folder => AsideBatch.Parse(Path.GetFileName(folder)))
                .OfType<AsideBatch>()
                .Where(static batch => batch.IsUnconfirmed)
                .OrderBy(static batch => (batch.Minute, batch.Number)),
        ];

    private AsideBatch[] ListPrunable()
    {
        string[] names = File.Exists(_prunableList) ? File.ReadAllLines(_prunableList) : [];
        return Array.FindAll(ListUnconfirmed(), batch => names.Contains(batch.Name, StringComparer.Ordinal));
    }

    // Pruning orders the copies by directory name, so a new name must come last even if the clock went back.
    private AsideBatch ChooseUnconfirmed()
    {
        var now = AsideBatch.At(time.GetUtcNow(), isUnconfirmed: true);
        return ListUnconfirmed() is [.., var last] && last.Minute >= now.Minute ? last.Next : now;
    }

    // Returns the reason if the copies could not be listed or changed.
    private string? Inspect(Action<UnconfirmedCopies> action)
    {
        using Lock.Scope scope = _gate.EnterScope();
        UnconfirmedCopies? copies = null;
        try
        {
            if (ListUnconfirmed() is [_, ..] batches)
            {
                using LinuxLocalTree folder = Open();
                copies = new UnconfirmedCopies(folder, batches.Select(PathOf));
                action(copies);
            }

            return null;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return exception.Message;
        }
        finally
        {
            Volatile.Write(ref _unconfirmedBytes, copies?.Bytes ?? 0);
        }
    }

    private string[] DescribeUnconfirmed()
    {
        if (ListUnconfirmed() is not [.., var last])
        {
            return [];
        }

        string size = Volatile.Read(ref _unconfirmedBytes) is > 0 and long bytes
            ? $" All {AsideBatch.UnconfirmedSuffix} directories in {_path} together hold {Words.Bytes(bytes)}."
            : "";
        return [DescribeFolder(Path.Join(_path, last.Name)) + size];
    }

    private static string DescribeFolder(string folder) =>
        IsUnconfirmed(folder)
            ? $"Files that weren't replicated yet when the application or this machine stopped were moved to {folder}. "
                + "If the application was rewriting a file in place, its only complete copy may be there. Delete that "
                + "directory when you no longer need it."
            : "Files in a replicated directory were changed outside of Graft, or a recovery from quorum loss has lost "
                + $"them. They were moved to {folder}, and the application uses the cluster's files. "
                + "To adopt a file, copy it into the replicated directory on the machine that runs the application. "
                + $"Delete {folder} when you no longer need it.";

    private static string DescribeDirectory(string root, string aside) =>
        $"The replicated directory {root} was replaced from outside, so the replacement was moved to {aside}. The "
        + $"application uses the cluster's files. To adopt the replacement, run: graft restore '{aside}' --files "
        + $"'{root}'. Delete that directory when you no longer need it.";

    // Linux never renames ".", but compares the mounts first (do_renameat2 in fs/namei.c). Device numbers wouldn't
    // reveal a bind mount, across which a rename fails too.
    private static bool IsOnOtherMount(LinuxLocalTree source, TreePath directory, LinuxLocalTree folder) =>
        !source.TryRename(directory.Child("."u8), folder, TreePath.Of(Name)) && Linux.Error == FileCalls.OtherDevice;

    private static bool IsFree(LinuxLocalTree folder, TreePath path)
    {
        bool isFree = folder.Stat(path).Kind == LocalKind.Missing;
        for (TreePath parent = path.Parent; isFree && !parent.IsEmpty; parent = parent.Parent)
        {
            isFree = folder.Stat(parent).Kind is LocalKind.Missing or LocalKind.Directory;
        }

        return isFree;
    }

    private static void CreateParents(LinuxLocalTree folder, TreePath path)
    {
        if (folder.Stat(path.Parent).Kind == LocalKind.Missing)
        {
            CreateParents(folder, path.Parent);
            folder.CreateDirectory(path.Parent);
        }
    }

    private static void MoveAcrossDevices(LinuxLocalTree source, TreePath path, LinuxLocalTree folder, TreePath target)
    {
        LocalStatus status = source.Stat(path);
        if (status.Kind == LocalKind.Directory)
        {
            folder.CreateDirectory(target);
            foreach (byte[] name in source.List(path) ?? [])
            {
                MoveAcrossDevices(source, path.Child(name), folder, target.Child(name));
            }
        }
        else if (source.ReadLink(path) is { } link)
        {
            folder.CreateLink(target, link);
        }
        else if (source.Open(path, isWritable: false) is { } opened)
        {
            using ILocalFile from = opened;

            // After a crash, a partial copy under the final name could be kept in place of a complete one.
            TreePath temporary = TreePath.Of($"{Name}/.incomplete");
            folder.Delete(temporary);
            using var to = (LinuxFile)folder.Create(temporary);
            try
            {
                byte[] buffer = new byte[64 << 10];
                for (long offset = 0; from.Read(offset, buffer) is > 0 and int length; offset += length)
                {
                    to.Write(offset, buffer.AsSpan(0, length));
                }

                folder.SetAttributes(temporary, status.Attributes);
                to.Flush();
                folder.Rename(temporary, target);
            }
            catch (IOException)
            {
                folder.Delete(temporary);
                throw;
            }
        }

        source.Delete(path);
    }
}
