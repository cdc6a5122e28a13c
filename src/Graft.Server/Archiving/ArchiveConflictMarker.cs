using System.Globalization;
using Graft.Archive;

namespace Graft.Server;

/// <summary>
/// A marker file in the data directory that records, across restarts, that another cluster writes to the archive. It
/// applies only to the archive it names.
/// </summary>
internal sealed class ArchiveConflictMarker(string? directory, string place)
{
    private const string Name = "archive-refused";

    private readonly string? _path = directory is null ? null : Path.Combine(directory, Name);

    /// <returns>Null if there is no marker for this archive.</returns>
    internal Refusal? Read()
    {
        try
        {
            return
                _path is not null
                && File.Exists(_path)
                && File.ReadAllLines(_path) is [var of, var since, var why, ..]
                && of == place
                && DateTimeOffset.TryParse(
                    since,
                    CultureInfo.InvariantCulture,
                    DateTimeStyles.AssumeUniversal,
                    out DateTimeOffset at
                )
                ? new Refusal(why, at)
                : null;
        }
        catch (Exception unread) when (unread is IOException or UnauthorizedAccessException)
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
                File.WriteAllText(_path, $"{place}\n{since}\n{refusal.Why}\n");
            }
        }
        catch (Exception unwritten) when (unwritten is IOException or UnauthorizedAccessException)
        {
            // The conflict is still remembered in memory until the next restart.
        }
    }
}
