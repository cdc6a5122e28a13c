namespace Graft.Simulation.Disks;

/// <summary>A directory's durable names, its visible names, and the pending changes between the two.</summary>
internal sealed class DirectoryNode(int id, string path)
{
    internal int Id { get; } = id;

    internal string Path { get; } = path;

    internal SortedList<string, Entry> Durable { get; private set; } = new(StringComparer.Ordinal);

    internal SortedList<string, Entry> Visible { get; private set; } = new(StringComparer.Ordinal);

    internal List<PendingChange> Pending { get; private init; } = [];

    internal void ShowDurable() => Visible = new(Durable, StringComparer.Ordinal);

    internal DirectoryNode Clone() =>
        new(Id, Path)
        {
            Durable = new(Durable, StringComparer.Ordinal),
            Visible = new(Visible, StringComparer.Ordinal),
            Pending = [.. Pending],
        };

    /// <summary>Applies one change to the durable or the visible names.</summary>
    /// <remarks>
    /// After a crash that keeps an arbitrary subset, a change's source name may be missing or refer to another file.
    /// Nothing is removed in that case.
    /// </remarks>
    internal static void Apply(SortedList<string, Entry> names, PendingChange change)
    {
        if (change.Kind != PendingKind.Link && names.TryGetValue(change.Name, out Entry held) && held == change.Entry)
        {
            names.Remove(change.Name);
        }

        if (change.Kind != PendingKind.Unlink)
        {
            names[change.Kind == PendingKind.Link ? change.Name : change.NewName] = change.Entry;
        }
    }
}
