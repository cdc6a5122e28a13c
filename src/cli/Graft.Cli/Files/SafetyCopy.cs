using System.Globalization;

namespace Graft.Cli;

/// <summary>Names the copy of the data that a restore replaces.</summary>
internal static class SafetyCopy
{
    /// <summary>Returns an unused path in the current directory.</summary>
    /// <remarks>
    /// An interrupted restore leaves its copy behind, and may not have advanced the log. That copy must neither block
    /// the next attempt nor be reused, because another cluster can have the same index.
    /// </remarks>
    internal static string DefaultPath(ulong index, string extension)
    {
        string stem = string.Create(CultureInfo.InvariantCulture, $"before-{index}");
        string path = stem + extension;
        for (int number = 2; Path.Exists(path); number++)
        {
            path = string.Create(CultureInfo.InvariantCulture, $"{stem}-{number}{extension}");
        }

        return path;
    }
}
