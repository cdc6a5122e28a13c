namespace Graft.Archive;

/// <summary>Thrown when an archive operation fails. The message suggests a remedy.</summary>
internal sealed class ArchiveException(ArchiveError error, string message, Exception? inner = null)
    : Exception(message, inner)
{
    /// <summary>The category of the failure.</summary>
    internal ArchiveError Error { get; } = error;

    /// <summary>The name of the affected object, if any.</summary>
    internal string? Object { get; init; }

    /// <summary>Creates the exception for a corrupt object.</summary>
    internal static ArchiveException Damaged(string name, string detail) =>
        new(ArchiveError.Damaged, $"{name} is corrupt: {detail}") { Object = name };

    internal static ArchiveException NotFound(string location, string name, Exception? inner = null) =>
        new(ArchiveError.NotFound, $"Object {name} was not found in {location}.", inner) { Object = name };
}
