using System.Globalization;
using Graft.Archive;

namespace Graft.Server;

/// <summary>
/// A marker file in the data directory that records, across restarts, that another cluster writes to the archive. The
/// file contains the archive's location and applies only to that archive.
/// </summary>
internal sealed class ArchiveConflictMarker(string? directory, string location)
{
    private const string Name = "archive-refused";

    private readonly string? _path = directory is null ? null : Path.Combine(directory, Name);

    /// <returns>Null if this archive has no marker.</returns>
    internal Refusal? Read()
    {
        try
        {
            return
                _path is not null
                && File.Exists(_path)
                && File.ReadAllLines(_path) is [var markedLocation, var since, var reason, ..]
                && markedLocation == location
                && DateTimeOffset.TryParse(
                    since,
                    CultureInfo.InvariantCulture,
                    DateTimeStyles.AssumeUniversal,
                    out DateTimeOffset at
                )
                ? new Refusal(reason, at)
                : null;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // The conflict will be detected again.
            return null;
        }
    }

    internal void Write(Refusal refusal)
    {
        try
        {
            if (_path is not null)
            {
                string since = refusal.Since.UtcDateTime.ToString("O", CultureInfo.InvariantCulture);
                File.WriteAllText(_path, $"{location}\n{since}\n{refusal.Why}\n");
            }
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // The conflict is still remembered in memory until the next restart.
        }
    }
}
