using Graft.Storage;

namespace Graft.Run;

/// <summary>
/// The text file that takes a database's place on a standby, so that SQLite fails instead of returning outdated rows.
/// </summary>
internal static class StandbyFile
{
    // The file is recognized by its exact contents, also after an upgrade, so this text must never change.
    internal static ReadOnlySpan<byte> Text =>
        """
        This is not the database: the application runs on another machine.
        Graft puts the database here when the application starts on this machine.
        To run a command on the database, use graft exec. To copy it, use graft backup.

        """u8;

    internal static bool IsAt(string path)
    {
        try
        {
            return new FileInfo(path) is { Exists: true, LinkTarget: null } file
                && file.Length == Text.Length
                && Text.SequenceEqual(File.ReadAllBytes(path));
        }
        catch (Exception failure) when (failure is IOException or UnauthorizedAccessException)
        {
            // A file that can't be read may contain data.
            return false;
        }
    }

    /// <summary>Writes the file at a path that must not exist.</summary>
    internal static void Create(string path)
    {
        using var file = new FileStream(path, FileMode.CreateNew, FileAccess.Write);
        file.Write(Text);
        FileSync.Flush(file);
    }

    /// <summary>Deletes the file at a path if it is the text file, and returns whether it was.</summary>
    internal static bool TryDelete(string path)
    {
        bool isAt = IsAt(path);
        if (isAt)
        {
            File.Delete(path);
        }

        return isAt;
    }
}
