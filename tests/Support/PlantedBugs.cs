using System.Reflection;
using System.Text.RegularExpressions;

namespace Graft.Testing;

/// <summary>Collects a project's planted bugs: those that are declared and those that its sources reference.</summary>
/// <param name="list">The type that declares the bugs as constants.</param>
/// <param name="project">The name of a project under src.</param>
internal sealed partial class PlantedBugs(Type list, string project)
{
    internal string[] Listed { get; } =
    [
        .. list.GetFields(BindingFlags.NonPublic | BindingFlags.Static)
            .Where(constant => constant.FieldType == typeof(bool))
            .Select(constant => constant.Name),
    ];

    /// <summary>Every member of <c>Planted</c> that the sources reference, whether or not it is a bug.</summary>
    internal HashSet<string> Used { get; } =
    [
        .. from file in Directory.EnumerateFiles(
            Path.Combine(SourceTree.Root, SourceTree.FolderOf(project)),
            "*.cs",
            SearchOption.AllDirectories
        )
        where Path.GetFileName(file) != "Planted.cs"
        from Match use in Use().Matches(File.ReadAllText(file))
        select use.Groups["name"].Value,
    ];

    [GeneratedRegex(@"\bPlanted\.(?<name>[A-Za-z]+)", RegexOptions.ExplicitCapture, matchTimeoutMilliseconds: 10_000)]
    private static partial Regex Use();
}
