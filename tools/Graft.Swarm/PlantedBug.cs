using System.Reflection;
using Graft.Client;
using Graft.Consensus;
using Graft.Network;
using Graft.Pages;
using Graft.Run.Files;
using Graft.Run.Supervisor;
using Graft.Sqlite;
using Graft.Storage;

namespace Graft.Swarm;

/// <summary>Identifies the bug planted in this build by checking the projects' bug lists.</summary>
/// <remarks>
/// The build accepts any name, because each project checks only its own list and plants nothing for an unknown name.
/// Such a build never fails, so a misspelled name would look like a bug that can't be found.
/// </remarks>
internal static class PlantedBug
{
    private static readonly (string Id, string[] Names)[] Lists =
    [
        ReadList(typeof(RaftCore).Assembly),
        ReadList(typeof(WriteAheadLog).Assembly),
        ReadList(typeof(NodeAddress).Assembly),
        ReadList(typeof(GraftNode).Assembly),
        ReadList(typeof(GraftClient).Assembly),
        ReadList(typeof(PageHash).Assembly),
        ReadList(typeof(SqliteStateMachine).Assembly),
        ReadList(typeof(DirectorySync).Assembly),
        ReadList(typeof(DatabaseGuard).Assembly),
    ];

    /// <summary>The bug planted in this build, or null.</summary>
    internal static string? Name { get; } = FindPlanted(Lists);

    /// <summary>
    /// The prefix for a replay command's arguments: the build property that plants this bug followed by a space, or an
    /// empty string.
    /// </summary>
    internal static string Property => Name is null ? "" : $"-p:PlantedBug={Name} ";

    /// <summary>Prints which bug is planted.</summary>
    /// <returns>False if the build was given an unknown name, after printing an error to stderr.</returns>
    internal static bool Announce()
    {
        if (FindUnknown(Lists) is { } unknown)
        {
            Console.Error.WriteLine(
                $"Unknown planted bug '{unknown}', so this build contains none. "
                    + "The names are in the Planted*.cs files under src."
            );
            return false;
        }

        if (Name is not null)
        {
            Console.WriteLine($"planted bug: {Name}");
        }

        return true;
    }

    /// <param name="lists">
    /// For each project, the bug name it was built with (or an empty string) and the names it declares.
    /// </param>
    internal static string? FindPlanted((string Id, string[] Names)[] lists) =>
        Array.Find(lists, list => list.Names.Contains(list.Id, StringComparer.Ordinal)).Id;

    // A name is unknown only if it is on no list: the build passes the same name to every project, and only one
    // declares it.
    internal static string? FindUnknown((string Id, string[] Names)[] lists) =>
        Array
            .Find(lists, list =>
                list.Id != "" && !Array.Exists(lists, other => other.Names.Contains(list.Id, StringComparer.Ordinal))
            )
            .Id;

    /// <summary>Reads the project's <c>Planted</c> class by reflection, so that it can stay internal.</summary>
    internal static (string Id, string[] Names) ReadList(Assembly assembly)
    {
        const BindingFlags Hidden = BindingFlags.NonPublic | BindingFlags.Static;
        Type planted = assembly.GetType($"{assembly.GetName().Name}.Planted", throwOnError: true)!;

        // Id is a constant, except in the build that contains all bugs, where it is a property.
        object id = planted.GetField("Id", Hidden)?.GetRawConstantValue()
            ?? planted.GetProperty("Id", Hidden)!.GetValue(null)!;
        return (
            (string)id,
            [
                .. planted
                    .GetFields(Hidden)
                    .Where(static field => field.FieldType == typeof(bool))
                    .Select(static field => field.Name),
            ]
        );
    }
}
