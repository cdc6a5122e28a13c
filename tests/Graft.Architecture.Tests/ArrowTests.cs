using System.Reflection.Metadata;
using System.Reflection.PortableExecutable;
using System.Text.RegularExpressions;
using Graft.Testing;

namespace Graft.Architecture.Tests;

/// <summary>
/// Checks that dependencies between projects, and between their folders, point in one direction. These tests read the
/// built assemblies, so an unused reference in a project file doesn't count.
/// </summary>
public sealed partial class ArrowTests
{
    public static TheoryData<string> Projects => [.. Repository.Projects()];

    public static TheoryData<string> ProjectsWithFolders => [.. Repository.Folders.Keys];

    [Fact]
    public void The_projects_that_everything_rests_on_are_found()
    {
        Assert.Contains("Graft.Consensus", Repository.Projects());
        Assert.Contains("Graft.Simulation", Repository.Projects());
    }

    [Theory]
    [MemberData(nameof(Projects))]
    public void Every_project_has_a_place_in_the_house(string project) =>
        Assert.True(
            Repository.Arrows.ContainsKey(project),
            $"{project} has no row in House.Arrows. Draw its arrows first."
        );

    [Theory]
    [MemberData(nameof(Projects))]
    public void A_project_references_only_what_its_arrows_point_to(string project)
    {
        using PEReader file = Repository.OpenAssembly(project);

        string[] references = [.. Repository.ReferencedAssemblies(file.GetMetadataReader()).Where(IsOurs)];

        Repository.AssertNone(references.Except(Repository.SeenBy(project), StringComparer.Ordinal));
    }

    [Theory]
    [MemberData(nameof(Projects))]
    public void A_project_never_names_what_points_to_it(string project)
    {
        string[] seen = [.. Repository.SeenBy(project), project];

        // Graft.Network declares the results and exceptions that nodes and clients share in the namespace Graft.
        string[] shared = seen.Contains("Graft.Network", StringComparer.Ordinal) ? ["Graft"] : [];
        string[] foreign =
        [
            .. Repository.Arrows.Keys.Except(
                [.. seen, .. seen.Select(Repository.NamespaceOf), .. shared],
                StringComparer.Ordinal
            ),
        ];

        string[] files =
        [
            .. Repository.Sources(SourceTree.FolderOf(project), ".cs"),
            .. Repository.Sources(SourceTree.FolderOf(project), ".csproj"),
        ];

        Assert.NotEmpty(files);
        Repository.AssertNone(files.SelectMany(file => Mentions(file, foreign)));
    }

    [Theory]
    [MemberData(nameof(ProjectsWithFolders))]
    public void Every_folder_has_a_place_in_its_project(string project)
    {
        IEnumerable<string> found = Repository
            .Sources(SourceTree.FolderOf(project), ".cs")
            .Select(static file => FolderOf(Repository.Relative(file).Split('/', 3)[2]))
            .Distinct();

        Assert.Equal(Repository.Folders[project].Order(StringComparer.Ordinal), found.Order(StringComparer.Ordinal));
    }

    [Theory]
    [MemberData(nameof(ProjectsWithFolders))]
    public void A_file_uses_only_types_of_its_folder_and_of_those_below(string project)
    {
        using PEReader assembly = Repository.OpenAssembly(project);
        using MetadataReaderProvider symbols = Repository.OpenSymbols(project);

        IReadOnlyCollection<FileArrow> arrows = FileArrows.Of(assembly, symbols.GetMetadataReader());

        Assert.NotEmpty(arrows);
        string[] folders = Repository.Folders[project];
        Repository.AssertNone(
            from arrow in arrows
            where Array.IndexOf(folders, FolderOf(arrow.To)) > Array.IndexOf(folders, FolderOf(arrow.From))
            orderby arrow.From, arrow.To
            select $"{arrow.From} uses {arrow.Type} of {arrow.To}, which is above it in House.Folders."
        );
    }

    // The path must start with the project name.
    private static string FolderOf(string file) =>
        file.Split('/')[1..^1] is { Length: > 0 } folders ? string.Join('/', folders) : ".";

    private static bool IsOurs(string assembly) =>
        assembly == "Graft" || assembly.StartsWith("Graft.", StringComparison.Ordinal);

    // InternalsVisibleTo is not a dependency, so skip those lines.
    private static IEnumerable<string> Mentions(string file, string[] foreign) =>
        from line in File.ReadLines(file).Index()
        where !line.Item.Contains("<InternalsVisibleTo ", StringComparison.Ordinal)
        from Match match in Name().Matches(line.Item)
        where foreign.Contains(match.Value, StringComparer.Ordinal)
        select $"{Repository.Relative(file)}:{line.Index + 1}: {match.Value}";

    // Matches names like "Graft.Storage" anywhere. "Graft" alone is also the product name, so it counts only in a using
    // directive.
    [GeneratedRegex(
        @"\bGraft\.(Run\.(Files|Supervisor)\b|[A-Z][A-Za-z]*)|(?<=^\s*(?:global\s+)?using\s+)Graft(?=\s*;)",
        RegexOptions.ExplicitCapture,
        matchTimeoutMilliseconds: 10_000
    )]
    private static partial Regex Name();
}
