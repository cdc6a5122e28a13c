using System.CommandLine;
using Graft.Sqlite;

namespace Graft.Cli;

/// <summary>The flag and the setting that name the files of SQLite extensions.</summary>
internal static class ExtensionFlag
{
    internal static readonly Option<string[]> Option = new("--extension")
    {
        Description = "Load a SQLite extension from this machine, such as vec@0.1.9=vec0.so; may be repeated",
        HelpName = "spec",
    };

    /// <exception cref="FailureException">A value is malformed.</exception>
    internal static SqliteExtension[] Read(Invocation run)
    {
        (string source, string[] texts) = ListSetting.Read(run, Option, SettingCatalog.Extension, static text =>
            SqliteExtension.TryParse(text) is not null
        );
        return Array.ConvertAll(texts, text =>
            SqliteExtension.TryParse(text)
            ?? throw Failure.Usage(
                $"{source}: expected NAME@VERSION=FILE, such as vec@0.1.9=/opt/vec0.so, found '{text}'"
            )
        );
    }

    /// <summary>Reads only the flag, for a command that must work even if a node's setting names a lost file.</summary>
    /// <exception cref="FailureException">An extension is refused.</exception>
    internal static SqliteExtension[] ReadTyped(Invocation run) =>
        run.Typed.GetValue(Option) is [_, ..] && Load(run).Loaded.Count > 0 ? Read(run) : [];

    /// <summary>Loads the extensions into this process, for a command that works on a local database file.</summary>
    /// <exception cref="FailureException">An extension is refused.</exception>
    internal static ExtensionSet Load(Invocation run)
    {
        try
        {
            return Read(run) is [_, ..] files
                ? ExtensionCheck.Load(files, SqliteLibrary.Load(run.SqliteLibrary)).WithAll()
                : ExtensionSet.None;
        }
        catch (SqliteLibraryException refused)
        {
            throw Failure.Usage(refused.Message);
        }
    }
}
