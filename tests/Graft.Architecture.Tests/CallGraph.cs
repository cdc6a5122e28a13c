using System.Reflection;
using System.Reflection.Emit;
using System.Reflection.Metadata;
using System.Reflection.Metadata.Ecma335;
using System.Reflection.PortableExecutable;

namespace Graft.Architecture.Tests;

/// <summary>Reads the methods of a project's assembly, and the calls that they make.</summary>
internal sealed class CallGraph(PEReader assembly, MetadataReader symbols)
{
    private readonly MetadataReader _metadata = assembly.GetMetadataReader();

    internal static List<CompiledMethod> Of(string project)
    {
        using PEReader assembly = Repository.OpenAssembly(project);
        using MetadataReaderProvider symbols = Repository.OpenSymbols(project);
        return [.. new CallGraph(assembly, symbols.GetMetadataReader()).ReadMethods()];
    }

    private IEnumerable<CompiledMethod> ReadMethods()
    {
        // The code of an async method or an iterator is in the MoveNext method of a generated type.
        Dictionary<MethodDefinitionHandle, MethodDefinitionHandle> bodies = _metadata
            .MethodDefinitions.Where(handle => !KickoffOf(handle).IsNil)
            .ToDictionary(KickoffOf);
        foreach (MethodDefinitionHandle handle in _metadata.MethodDefinitions.Except(bodies.Values))
        {
            MethodDefinition method = _metadata.GetMethodDefinition(handle);
            TypeDefinition type = _metadata.GetTypeDefinition(method.GetDeclaringType());
            MethodDefinitionHandle body = bodies.GetValueOrDefault(handle, handle);
            yield return new CompiledMethod(
                MethodOf(handle),
                PlaceOf(body),
                IsVisible(type) && (method.Attributes & MethodAttributes.MemberAccessMask) >= MethodAttributes.Family,
                method.Attributes.HasFlag(MethodAttributes.Virtual) ? [.. BasesOf(type)] : [],
                [.. CallsOf(_metadata.GetMethodDefinition(body))]
            );
        }
    }

    private MethodDefinitionHandle KickoffOf(MethodDefinitionHandle method) =>
        symbols.GetMethodDebugInformation(method).GetStateMachineKickoffMethod();

    private string PlaceOf(MethodDefinitionHandle method) =>
        symbols
            .GetMethodDebugInformation(method)
            .GetSequencePoints()
            .Where(static point => !point.IsHidden)
            .Select(point => $"{symbols.GetString(symbols.GetDocument(point.Document).Name)}:{point.StartLine}")
            .FirstOrDefault("");

    private bool IsVisible(TypeDefinition type) =>
        (type.Attributes & TypeAttributes.VisibilityMask) switch
        {
            TypeAttributes.Public => true,
            TypeAttributes.NestedPublic => IsVisible(_metadata.GetTypeDefinition(type.GetDeclaringType())),
            _ => false,
        };

    private IEnumerable<string> BasesOf(TypeDefinition type) =>
        type.GetInterfaceImplementations()
            .Select(each => _metadata.GetInterfaceImplementation(each).Interface)
            .Append(type.BaseType)
            .Where(static each => !each.IsNil)
            .Select(TypeOf);

    private IEnumerable<(MethodName Target, bool IsDelegate)> CallsOf(MethodDefinition method) =>
        method.RelativeVirtualAddress == 0
            ? []
            : NativeCallbackTests
                .Decode(assembly.GetMethodBody(method.RelativeVirtualAddress).GetILReader())
                .Where(static each => each.Code.OperandType == OperandType.InlineMethod)
                .Select(each =>
                    (MethodOf(MetadataTokens.EntityHandle(each.Token)), each.Code.FlowControl != FlowControl.Call)
                );

    private MethodName MethodOf(EntityHandle handle)
    {
        switch (handle.Kind)
        {
            case HandleKind.MethodSpecification:
                return MethodOf(_metadata.GetMethodSpecification((MethodSpecificationHandle)handle).Method);
            case HandleKind.MemberReference:
                MemberReference reference = _metadata.GetMemberReference((MemberReferenceHandle)handle);
                return MethodOf(reference.Parent, reference.Name, reference.Signature);
            default:
                MethodDefinition method = _metadata.GetMethodDefinition((MethodDefinitionHandle)handle);
                return MethodOf(method.GetDeclaringType(), method.Name, method.Signature);
        }
    }

    private MethodName MethodOf(EntityHandle type, StringHandle name, BlobHandle signature)
    {
        BlobReader reader = _metadata.GetBlobReader(signature);
        if (reader.ReadSignatureHeader().IsGeneric)
        {
            reader.ReadCompressedInteger();
        }

        // The name of an explicit implementation starts with the name of the interface.
        return new MethodName(TypeOf(type), _metadata.GetString(name).Split('.')[^1], reader.ReadCompressedInteger());
    }

    private string TypeOf(EntityHandle handle)
    {
        switch (handle.Kind)
        {
            case HandleKind.TypeDefinition:
                TypeDefinition type = _metadata.GetTypeDefinition((TypeDefinitionHandle)handle);
                return (type.IsNested ? TypeOf(type.GetDeclaringType()) : _metadata.GetString(type.Namespace))
                    + $".{_metadata.GetString(type.Name)}";
            case HandleKind.TypeReference:
                TypeReference reference = _metadata.GetTypeReference((TypeReferenceHandle)handle);
                bool isNested = reference.ResolutionScope.Kind == HandleKind.TypeReference;
                return (isNested ? TypeOf(reference.ResolutionScope) : _metadata.GetString(reference.Namespace))
                    + $".{_metadata.GetString(reference.Name)}";
            default:
                BlobReader reader = _metadata.GetBlobReader(
                    _metadata.GetTypeSpecification((TypeSpecificationHandle)handle).Signature
                );
                return
                    reader.ReadSignatureTypeCode() == SignatureTypeCode.GenericTypeInstance
                    && reader.ReadSignatureTypeCode() == SignatureTypeCode.TypeHandle
                    ? TypeOf(reader.ReadTypeHandle())
                    : "";
        }
    }
}

/// <summary>Identifies a method across assemblies. Overloads with equally many parameters have the same name.</summary>
internal sealed record MethodName(string Type, string Name, int Parameters);

/// <summary>A method of an assembly.</summary>
/// <param name="Name">The method's name.</param>
/// <param name="Place">The file and line of the first statement.</param>
/// <param name="IsPublic">Whether an application can call the method directly.</param>
/// <param name="Bases">For a virtual method, the base class and the interfaces of its type.</param>
/// <param name="Calls">The methods that it calls or creates delegates for, in the order of the code.</param>
internal sealed record CompiledMethod(
    MethodName Name,
    string Place,
    bool IsPublic,
    IReadOnlyList<string> Bases,
    IReadOnlyList<(MethodName Target, bool IsDelegate)> Calls
);
