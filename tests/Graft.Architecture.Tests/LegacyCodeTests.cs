using System.Reflection.Metadata;
using System.Reflection.PortableExecutable;

namespace Graft.Architecture.Tests;

/// <summary>
/// Checks that only the classes that select or migrate a format use the code for older clusters, so that the current
/// write path can be understood without that code.
/// </summary>
public sealed class LegacyCodeTests
{
    [Fact]
    public void Only_the_state_machine_uses_statement_replication()
    {
        FileArrow[] uses = UsesFromOutside("Graft.Sqlite", "StatementReplication");

        Assert.NotEmpty(uses);
        Repository.AssertNone(uses.Where(static use => ClassOf(use.From) != "SqliteStateMachine").Select(Describe));
    }

    [Fact]
    public void Only_the_state_machine_and_the_migration_use_the_legacy_page_format()
    {
        FileArrow[] uses = UsesFromOutside("Graft.Run.Files", "Legacy");

        Assert.NotEmpty(uses);
        Repository.AssertNone(
            from use in uses
            // TreeReplica.MigrateAsync copies the old databases from a read-only image.
            let isMigration = ClassOf(use.From) == "TreeReplica" && use.Type is "PageImage" or "PageVisitor"
            where !isMigration && ClassOf(use.From) != "PageStateMachine"
            select Describe(use)
        );
    }

    private static FileArrow[] UsesFromOutside(string project, string folder)
    {
        using PEReader assembly = Repository.OpenAssembly(project);
        using MetadataReaderProvider symbols = Repository.OpenSymbols(project);
        string prefix = $"{project}/{folder}/";
        return
        [
            .. from use in FileArrows.Of(assembly, symbols.GetMetadataReader())
            where use.To.StartsWith(prefix, StringComparison.Ordinal)
            where !use.From.StartsWith(prefix, StringComparison.Ordinal)
            select use,
        ];
    }

    // The parts of a partial class are named CLASS.PART.cs.
    private static string ClassOf(string file) => Path.GetFileName(file).Split('.')[0];

    private static string Describe(FileArrow use) =>
        $"{use.From} uses {use.Type} of {use.To}, which is legacy code. Move shared code to a lower folder.";
}
