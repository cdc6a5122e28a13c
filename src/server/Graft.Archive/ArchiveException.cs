namespace Graft.Archive;

/// <summary>Thrown when an archive operation fails. The message suggests a remedy.</summary>
internal sealed class ArchiveException(ArchiveError error, string message, Exception? inner = null)
    : Exception(message, inner)
{
    /// <summary>The category of the failure.</summary>
    internal ArchiveError Error { get; } = error;

    /// <summary>The name of the affected object, if any.</summary>
    internal string? Object { get; init; }

    /// <summary>For <see cref="ArchiveError.WrongKey"/>, how the object and the available keys differ.</summary>
    internal KeyMismatch Mismatch { get; init; }

    /// <summary>Whether a service responded that the failure is temporary, so its address is right.</summary>
    internal bool IsTemporaryResponse { get; init; }

    /// <summary>Whether the error concerns only <see cref="Object"/>, so that other objects may be readable.</summary>
    internal bool IsOfObject =>
        Object is not null
        && Error is ArchiveError.NotFound or ArchiveError.Damaged or ArchiveError.WrongKey or ArchiveError.Unreadable;

    internal static ArchiveException IncompleteListing(string location) =>
        new(ArchiveError.Failed, $"The storage service returned an incomplete listing of {location}. Try again.");

    /// <summary>Creates the exception for a corrupt object.</summary>
    internal static ArchiveException Damaged(string name, string detail) =>
        new(ArchiveError.Damaged, $"{name} is corrupt: {detail}") { Object = name };

    internal static ArchiveException NotFound(string location, string name, Exception? inner = null) =>
        new(ArchiveError.NotFound, $"Object {name} was not found in {location}.", inner) { Object = name };
}
