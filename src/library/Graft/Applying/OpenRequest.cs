namespace Graft;

/// <summary>Requests that an on-disk state machine be opened.</summary>
internal sealed class OpenRequest
{
    internal static OpenRequest Instance { get; } = new();
}
