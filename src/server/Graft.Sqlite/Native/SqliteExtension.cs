namespace Graft.Sqlite;

/// <summary>
/// A native SQLite extension on this machine. Its code runs inside the process, and is fully trusted
/// (docs/server/extensions.md).
/// </summary>
public sealed class SqliteExtension
{
    /// <summary>Describes an extension. The file is read when a state machine is created.</summary>
    /// <param name="name">The name by which databases enable the extension, such as <c>vec</c>.</param>
    /// <param name="version">The version. Files with the same name and version must compute the same results.</param>
    /// <param name="path">The path of the shared library.</param>
    /// <exception cref="ArgumentException">The name or the version is invalid, or the path is empty.</exception>
    public SqliteExtension(string name, string version, string path)
    {
        ArgumentNullException.ThrowIfNull(name);
        ArgumentNullException.ThrowIfNull(version);
        ArgumentException.ThrowIfNullOrEmpty(path);
        if (!ExtensionList.IsWord(name) || !ExtensionList.IsWord(version))
        {
            throw new ArgumentException(
                "An extension's name and version must each have 1 to 32 letters, digits or characters of '.-_+', "
                    + $"but were '{name}' and '{version}'.",
                nameof(name)
            );
        }

        (Name, Label, FilePath) = (name, $"{name}@{version}", Path.GetFullPath(path));
    }

    internal string Name { get; }

    /// <summary>The name and version, as in an <see cref="ExtensionList"/>.</summary>
    internal string Label { get; }

    internal string FilePath { get; }

    /// <summary>An entry point that is used instead of the file, for tests.</summary>
    internal nint EntryPoint { get; init; }

    /// <summary>Returns the extension as <c>name@version=path</c>.</summary>
    public override string ToString() => $"{Label}={FilePath}";

    /// <summary>Parses the output of <see cref="ToString"/>; null if the text is malformed.</summary>
    internal static SqliteExtension? TryParse(string text) =>
        text.Split('=', 2) is [var label, { Length: > 0 } path]
        && label.Split('@') is [var name, var version]
        && ExtensionList.IsWord(name)
        && ExtensionList.IsWord(version)
            ? new(name, version, path)
            : null;

    internal SqliteLibraryException Refuse(string reason) =>
        new($"The extension {Label} at '{FilePath}' can't be used: {reason}.") { ExtensionFault = reason };
}
