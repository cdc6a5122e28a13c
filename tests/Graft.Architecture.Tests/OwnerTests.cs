using System.Reflection;
using System.Reflection.Metadata;
using System.Reflection.PortableExecutable;

namespace Graft.Architecture.Tests;

/// <summary>Checks that no class holds more state than a reader can keep in mind.</summary>
public sealed class OwnerTests
{
    private const int FieldsMax = 25;

    // These two are exempt because their state is cohesive.
    private static readonly string[] Whole = ["RaftCore", "WriteAheadLog"];

    [Fact]
    public void No_class_but_two_has_more_than_25_fields()
    {
        (string Project, string Type, string[] Fields)[] large =
        [
            .. from type in Repository.Projects().SelectMany(ReadTypes)
            where type.Fields.Length > FieldsMax && !IsMadeByCompiler(type.Type) && !IsValue(type.Type)
            select type,
        ];

        Assert.All(Whole, name => Assert.Contains(large, type => type.Type == name));
        Repository.AssertNone(
            from type in large
            where !Whole.Contains(type.Type)
            select $"{type.Project}: {type.Type} has {type.Fields.Length} fields: {string.Join(", ", type.Fields)}"
        );
    }

    private static List<(string Project, string Type, string[] Fields)> ReadTypes(string project)
    {
        using PEReader file = Repository.OpenAssembly(project);
        MetadataReader metadata = file.GetMetadataReader();
        return [.. metadata.TypeDefinitions.Select(handle => Read(project, metadata, handle))];
    }

    private static (string Project, string Type, string[] Fields) Read(
        string project,
        MetadataReader metadata,
        TypeDefinitionHandle handle
    )
    {
        TypeDefinition type = metadata.GetTypeDefinition(handle);
        IEnumerable<string> fields =
            from each in type.GetFields()
            let field = metadata.GetFieldDefinition(each)
            where
                !field.Attributes.HasFlag(FieldAttributes.Static)
                && !IsFunction(metadata.GetBlobReader(field.Signature))
            select metadata.GetString(field.Name);
        return (project, metadata.GetString(type.Name), [.. fields]);
    }

    // Pointers to native functions aren't state. A field signature is a header byte followed by the type.
    private static bool IsFunction(BlobReader signature) =>
        signature.ReadSignatureHeader().Kind == SignatureKind.Field
        && signature.ReadSignatureTypeCode() == SignatureTypeCode.FunctionPointer;

    private static bool IsMadeByCompiler(string type) => type.Contains('<', StringComparison.Ordinal);

    // Options, rules and status types are plain data with one property per item and no behavior.
    private static bool IsValue(string type) =>
        ((string[])["Options", "Rules", "Status", "Vitals"]).Any(end => type.EndsWith(end, StringComparison.Ordinal));
}
