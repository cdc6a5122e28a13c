namespace Graft.Run.Supervisor;

/// <summary>
/// Informs the node of the application's calls on files that aren't databases, before each call continues. Inside a
/// replicated directory that is a hint, and elsewhere a finding.
/// </summary>
/// <param name="roots">The replicated directories.</param>
/// <param name="node">The connection to the node.</param>
/// <param name="tracker">Null without replicated directories.</param>
internal sealed class OrdinaryFiles(RunRoots roots, NodeSocket node, WriteTracker? tracker)
{
    private readonly UnreplicatedWrites _unreplicated = new(roots, path => node.SendFound(Finding.OtherFolder, path));
    private readonly byte[] _treePath = new byte[2 * CallerPath.LengthMax];

    internal LegacyHints Legacy { get; } = new(roots, node);

    /// <summary>Returns the part of a file's inode number that a hint has.</summary>
    internal static int NumberOf(in FileStatus file) => (int)(file.Identity.Number & int.MaxValue);

    /// <summary>Records an open that writes to or creates a regular file.</summary>
    internal void OnOpen(CallerPath path)
    {
        // The application has inherited /dev/stdout, or has opened such a file before.
        if (!path.IsDescriptor)
        {
            _unreplicated.Add(path.Real, path.Status.Kind == FileKind.Regular);
        }
    }

    /// <summary>Records that a call truncates a file, or gives a file this name.</summary>
    internal void OnWrite(CallerPath path) => _unreplicated.Add(path.Real, exists: false);

    /// <summary>Records that a path is the source or the target of a new hard link to a file.</summary>
    internal void OnLink(CallerPath path, in FileStatus file)
    {
        if (file.Kind == FileKind.Regular && roots.HasDirectories)
        {
            // A name that isn't replicated can be renamed later, so the node still needs the inode number.
            int length = roots.TryGetTreePath(path.Real, _treePath, out int found) ? found : 0;
            node.SendHint(HintKind.Linked, NumberOf(file), _treePath.AsSpan(0, length));
        }
    }

    /// <summary>Records an <c>unlink</c> or <c>rmdir</c>.</summary>
    internal void OnDelete(int thread, CallerPath path) =>
        Legacy.OnRemove(FindReplicated(thread, path, path.Status.Kind), path.Status);

    internal void OnRename(int thread, CallerPath from, CallerPath to, bool isExchange)
    {
        ReadOnlySpan<byte> source = FindReplicated(thread, from, from.Status.Kind);
        ReadOnlySpan<byte> target = FindReplicated(thread, to, (isExchange ? to : from).Status.Kind);
        if (!isExchange)
        {
            Legacy.OnRename(source, from.Status, target);
        }
        else if (to.Status.Kind != FileKind.Other)
        {
            Legacy.OnExchange(source, from.Status, target, to.Status);
        }
    }

    private ReadOnlySpan<byte> FindReplicated(int thread, CallerPath path, FileKind kind) =>
        tracker is null ? [] : tracker.OnNameChange(thread, path, kind == FileKind.Directory);
}
