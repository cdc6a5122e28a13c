using System.Reflection.Metadata;
using System.Reflection.PortableExecutable;

namespace Graft.Architecture.Tests;

/// <summary>
/// Checks type forwarding: an application compiled against an earlier release looks for each type in its original
/// assembly.
/// </summary>
public sealed class ForwardTests
{
    [Theory]
    [InlineData("Graft.Sqlite", "Graft.Sql")]
    [InlineData("Graft.Data", "Graft.Data.Core")]
    public void A_released_type_that_has_moved_is_forwarded(string before, string now)
    {
        // Skip member lines, which have an arrow followed by a type.
        string[] released =
        [
            .. File.ReadLines(Path.Combine(Repository.Root, "src", now, "PublicAPI.Shipped.txt"))
                .Where(static line => line.StartsWith("Graft.", StringComparison.Ordinal))
                .Where(static line => !line.Contains(" -> ", StringComparison.Ordinal)),
        ];
        using PEReader assembly = Repository.OpenAssembly(before);
        MetadataReader metadata = assembly.GetMetadataReader();

        IEnumerable<string> forwarded = metadata.ExportedTypes.Select(type => NameOf(metadata, type));

        Assert.NotEmpty(released);
        Repository.AssertNone(released.Except(forwarded, StringComparer.Ordinal));
    }

    private static string NameOf(MetadataReader metadata, ExportedTypeHandle handle)
    {
        ExportedType type = metadata.GetExportedType(handle);
        string outer =
            type.Implementation.Kind == HandleKind.ExportedType
                ? NameOf(metadata, (ExportedTypeHandle)type.Implementation)
                : metadata.GetString(type.Namespace);
        return $"{outer}.{metadata.GetString(type.Name)}";
    }
}
