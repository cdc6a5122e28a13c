namespace Graft.Pages;

/// <summary>Thrown when a delta is malformed, or doesn't produce the checksum that the delta contains.</summary>
internal sealed class DeltaException(string message) : Exception(message);
