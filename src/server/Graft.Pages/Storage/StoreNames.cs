using System.Globalization;

namespace Graft.Pages;

/// <summary>The names of the files in a store's directory.</summary>
internal static class StoreNames
{
    internal const string Control = "control";
    internal const string NewControl = "control.tmp";

    /// <summary>The name of the control file after the store was given up.</summary>
    internal const string GivenUp = "given-up";

    /// <summary>The last file that was replaced because it had diverged.</summary>
    internal const string Wrong = "wrong.db";

    /// <summary>Appended to the files of the last store that was given up.</summary>
    internal const string FailedSuffix = ".failed";

    private const string SegmentPrefix = "journal-";
    private const string BasePrefix = "base-";

    internal static string Segment(uint number) =>
        string.Create(CultureInfo.InvariantCulture, $"{SegmentPrefix}{number:x8}");

    internal static string Base(ulong generation) =>
        string.Create(CultureInfo.InvariantCulture, $"{BasePrefix}{generation:x16}.db");

    internal static string Hashes(ulong generation) =>
        string.Create(CultureInfo.InvariantCulture, $"{BasePrefix}{generation:x16}.hashes");

    /// <summary>Returns whether a file is a base file or its hash file, and has not been set aside.</summary>
    internal static bool IsBase(string name) =>
        name.StartsWith(BasePrefix, StringComparison.Ordinal) && !IsFailed(name);

    /// <summary>Returns whether a file holds pages or hashes, and has not been set aside.</summary>
    internal static bool IsData(string name) =>
        IsBase(name) || (name.StartsWith(SegmentPrefix, StringComparison.Ordinal) && !IsFailed(name));

    internal static bool IsFailed(string name) => name.EndsWith(FailedSuffix, StringComparison.Ordinal);
}
