using System.Globalization;

namespace Graft;

/// <summary>
/// Records when this node last served a full backup or was notified of one. The time is stored in a file in the data
/// directory to survive restarts.
/// </summary>
/// <remarks>
/// A node misses the backups that are made while it is unreachable, so query all nodes for the cluster's latest.
/// </remarks>
internal sealed class LastBackupFile
{
    private const string Name = "last-backup";

    private readonly string? _path;
    private long _ticks;

    /// <param name="directory">The data directory, or null to keep the time in memory only.</param>
    internal LastBackupFile(string? directory)
    {
        _path = directory is null ? null : Path.Combine(directory, Name);
        try
        {
            string text = _path is not null && File.Exists(_path) ? File.ReadAllText(_path).Trim() : "";
            _ticks = DateTimeOffset.TryParse(
                text,
                CultureInfo.InvariantCulture,
                DateTimeStyles.AssumeUniversal,
                out DateTimeOffset at
            )
                ? at.UtcTicks
                : 0;
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // Treat it as no backup, so the operator is advised to make one.
        }
    }

    internal DateTimeOffset? At =>
        Volatile.Read(ref _ticks) is > 0 and var ticks ? new DateTimeOffset(ticks, TimeSpan.Zero) : null;

    internal void Set(DateTimeOffset now)
    {
        Volatile.Write(ref _ticks, now.UtcTicks);
        try
        {
            if (_path is not null)
            {
                File.WriteAllText(_path, $"{now.UtcDateTime.ToString("O", CultureInfo.InvariantCulture)}\n");
            }
        }
        catch (Exception exception) when (exception is IOException or UnauthorizedAccessException)
        {
            // The backup itself succeeded. The time is remembered in memory until the next restart.
        }
    }
}
