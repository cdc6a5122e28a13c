using System.Globalization;
using Graft.DatabasePages;
using Graft.Supervisor;

namespace Graft.Programs;

/// <summary>
/// Keeps the files that the cluster doesn't have, in <c>DATA/aside</c>, until the operator deletes them. That is
/// outside the application's directories, so a web server doesn't serve them.
/// </summary>
/// <param name="home">The node's data directory.</param>
/// <param name="time">The clock.</param>
/// <param name="report">Logs a message, given whether it is a warning.</param>
internal sealed class AsideFolder(string home, TimeProvider time, Action<string, bool> report)
{
    private const string Name = "aside";
    private const string Unconfirmed = "-unconfirmed";
    private const string NotReplicated = ".not-replicated";
    private const int NotesMax = 2;

    private readonly string _path = Path.GetFullPath(Path.Join(home, Name));

    // A file that lists the roots that were moved aside as a whole, with the name of each root.
    private readonly string _directoryList = Path.Join(home, "program-directories-aside");

    /// <summary>Counts the places with files that may be important, and describes all places.</summary>
    internal (int Count, string[] Notes) Describe()
    {
        try
        {
            string[] folders = Directory.Exists(_path)
                ? [.. Directory.GetDirectories(_path).Order(StringComparer.Ordinal)]
                : [];
            string[] unconfirmed = [.. folders.Where(IsUnconfirmed)];
            string[] alerts =
            [
                .. folders.Except(unconfirmed, StringComparer.Ordinal).Select(DescribeFolder),
                .. (File.Exists(_directoryList) ? File.ReadAllLines(_directoryList) : [])
                    .Distinct(StringComparer.Ordinal)
                    .Select(static line => line.Split('/', 2))
                    .Where(static parts => parts is [_, var aside] && Directory.Exists(aside))
                    .Select(static parts => DescribeDirectory(parts[0], parts[1])),
            ];
            return (alerts.Length, [.. alerts.TakeLast(NotesMax), .. unconfirmed.TakeLast(1).Select(DescribeFolder)]);
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            return (0, [$"Could not list {_path}. {exception.Message}"]);
        }
    }

    /// <inheritdoc cref="ILocalTree.SetAside"/>
    internal void Add(LinuxLocalTree source, TreePath path, bool isUnconfirmed)
    {
        using var folder = new LinuxLocalTree([new ProgramRoot(Name, _path)], isReplicated: false);
        string minute = time.GetUtcNow().ToString("yyyyMMdd'T'HHmm'Z'", CultureInfo.InvariantCulture);
        TreePath batch;
        TreePath target;
        int number = 0;
        do
        {
            string name = $"{minute}{(++number > 1 ? $"-{number}" : "")}{(isUnconfirmed ? Unconfirmed : "")}";
            batch = TreePath.Of($"{Name}/{name}");
            target = batch.Child(path.Bytes.Span);
        } while (!IsFree(folder, target));

        bool isNew = folder.Stat(batch).Kind == LocalKind.Missing;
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
            report(DescribeFolder(folder.Describe(batch)), !isUnconfirmed);
        }
    }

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

    private static bool IsUnconfirmed(string folder) => folder.EndsWith(Unconfirmed, StringComparison.Ordinal);

    private static string DescribeFolder(string folder) =>
        IsUnconfirmed(folder)
            ? $"Files that weren't replicated yet when the application or this machine stopped were moved to {folder}. "
                + "If the application was rewriting a file in place, its only complete copy may be there. Delete that "
                + "directory when you no longer need it."
            : "Files in a replicated directory were changed outside of Graft, so the cluster doesn't have them. They "
                + $"were moved to {folder}, and the application uses the cluster's files. "
                + "To adopt a file, copy it into the replicated directory on the machine that runs the application. "
                + $"Delete {folder} when you no longer need it.";

    private static string DescribeDirectory(string root, string aside) =>
        $"The replicated directory {root} was replaced from outside, so the replacement was moved to {aside}. The "
        + $"application uses the cluster's files. To adopt the replacement, run: graft restore '{aside}' --files "
        + $"'{root}'. Delete that directory when you no longer need it.";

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
            using var to = (LinuxFile)folder.Create(target);
            try
            {
                byte[] buffer = new byte[64 << 10];
                for (long offset = 0; from.Read(offset, buffer) is > 0 and int length; offset += length)
                {
                    to.Write(offset, buffer.AsSpan(0, length));
                }

                folder.SetAttributes(target, status.Attributes);
                to.Flush();
            }
            catch (IOException)
            {
                folder.Delete(target);
                throw;
            }
        }

        source.Delete(path);
    }
}
