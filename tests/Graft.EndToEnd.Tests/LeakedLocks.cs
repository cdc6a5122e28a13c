using System.Reflection.Metadata;
using System.Reflection.Metadata.Ecma335;
using System.Reflection.PortableExecutable;

namespace Graft.EndToEnd.Tests;

/// <summary>Finds the async methods and iterators of an assembly that enter more monitors than they exit.</summary>
internal static class LeakedLocks
{
    internal static List<string> Find(string assembly)
    {
        using FileStream file = File.OpenRead(assembly);
        using var image = new PEReader(file);
        MetadataReader metadata = image.GetMetadataReader();
        (byte[][] enters, byte[][] exits) = (EncodeCalls(metadata, "Enter"), EncodeCalls(metadata, "Exit"));
        List<string> found = [];
        foreach (MethodDefinition method in metadata.MethodDefinitions.Select(metadata.GetMethodDefinition))
        {
            if (method.RelativeVirtualAddress == 0 || !metadata.StringComparer.Equals(method.Name, "MoveNext"))
            {
                continue;
            }

            byte[] code = image.GetMethodBody(method.RelativeVirtualAddress).GetILBytes()!;
            if (enters.Sum(call => code.AsSpan().Count(call)) > exits.Sum(call => code.AsSpan().Count(call)))
            {
                found.Add(metadata.GetString(metadata.GetTypeDefinition(method.GetDeclaringType()).Name));
            }
        }

        return found;
    }

    // Returns the instruction that calls each overload of a method of Monitor.
    private static byte[][] EncodeCalls(MetadataReader metadata, string name) =>
        [
            .. metadata
                .MemberReferences.Where(handle => IsOfMonitor(metadata, metadata.GetMemberReference(handle), name))
                .Select(static handle =>
                    (byte[])[(byte)ILOpCode.Call, .. BitConverter.GetBytes(MetadataTokens.GetToken(handle))]
                ),
        ];

    private static bool IsOfMonitor(MetadataReader metadata, MemberReference member, string name) =>
        member.Parent.Kind == HandleKind.TypeReference
        && metadata.StringComparer.Equals(member.Name, name)
        && metadata.StringComparer.Equals(
            metadata.GetTypeReference((TypeReferenceHandle)member.Parent).Name,
            nameof(Monitor)
        );
}
