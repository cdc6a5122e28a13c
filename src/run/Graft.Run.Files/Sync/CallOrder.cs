namespace Graft.Run.Files;

/// <summary>Finds the events that are too early to belong to the next hint. Not thread-safe.</summary>
/// <remarks>It receives the hints and events in the order of their arrival. Positions refer to that order.</remarks>
internal sealed class CallOrder
{
    // The renames at one path run in the order of their hints.
    private readonly Dictionary<TreePath, int> _renamedAt = [];

    // A call without an event shows that its directory had lost its watch, so later calls there follow that loss.
    private readonly Dictionary<TreePath, int> _unwatchedAt = [];

    // A hidden call waits until the node has read the earlier hints.
    private int _hiddenAt;

    /// <summary>Records the event of a hint.</summary>
    internal void OnPaired(NameChange change, int position)
    {
        if (change.Target is { } target)
        {
            _renamedAt[change.Path] = _renamedAt[target] = position;
        }
    }

    /// <summary>Records a hint without an event, or an event without a hint.</summary>
    internal void OnUnpaired(NameChange change, int position)
    {
        // A failed rmdir has no event either, and is common.
        if (change is { IsHint: true, WasUnwatched: true, HadEvent: false } && (change.IsMove || !change.IsDirectory))
        {
            _unwatchedAt[change.Path.Parent] = position;
        }

        _hiddenAt = change.Remover == Remover.Hidden ? position : _hiddenAt;
    }

    internal bool IsTooEarly(NameChange change, int position) =>
        position < Math.Max(FindEarliest(change, change.Path), FindEarliest(change, change.Target ?? change.Path));

    // An event that follows a gap shows that the watch has returned, so it may also follow the calls without events.
    private int FindEarliest(NameChange change, TreePath path) =>
        Math.Max(
            _renamedAt.GetValueOrDefault(path),
            change.WasUnwatched ? 0 : Math.Max(_hiddenAt, _unwatchedAt.GetValueOrDefault(path.Parent))
        );
}
