namespace Graft;

/// <summary>
/// The empty state image of a witness. A witness's snapshot only allows log compaction, and is never sent to other
/// nodes.
/// </summary>
internal sealed class EmptyImage : IStateImage
{
    internal static EmptyImage Instance { get; } = new();

    public ValueTask WriteAsync(Stream image, CancellationToken cancellation) => default;

    public void Dispose() { }
}
