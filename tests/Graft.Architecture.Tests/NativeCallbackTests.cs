using System.Reflection;
using System.Reflection.Emit;
using System.Reflection.Metadata;
using System.Reflection.Metadata.Ecma335;
using System.Reflection.PortableExecutable;

namespace Graft.Architecture.Tests;

/// <summary>
/// Checks that native callbacks are guarded, because an exception that escapes one terminates the process.
/// </summary>
public sealed class NativeCallbackTests
{
    private static readonly Dictionary<short, OpCode> Instructions = typeof(OpCodes)
        .GetFields(BindingFlags.Public | BindingFlags.Static)
        .Select(static member => (OpCode)member.GetValue(null)!)
        .ToDictionary(static code => code.Value);

    [Fact]
    public void Every_native_callback_passes_all_exceptions_to_the_guard()
    {
        var unguarded = new List<string>();
        int callbacks = 0;
        foreach (string project in Repository.Projects())
        {
            using PEReader assembly = Repository.OpenAssembly(project);
            MetadataReader metadata = assembly.GetMetadataReader();
            foreach (MethodDefinition method in metadata.MethodDefinitions.Select(metadata.GetMethodDefinition))
            {
                if (
                    method
                        .GetCustomAttributes()
                        .Any(attribute =>
                            TypeOf(metadata, metadata.GetCustomAttribute(attribute).Constructor)
                            == "UnmanagedCallersOnlyAttribute"
                        )
                )
                {
                    callbacks++;
                    if (!IsGuarded(metadata, assembly.GetMethodBody(method.RelativeVirtualAddress)))
                    {
                        unguarded.Add(
                            $"{TypeOf(metadata, method.GetDeclaringType())}.{metadata.GetString(method.Name)}"
                                + " must be one try block whose catch (Exception) only calls CallbackGuard"
                        );
                    }
                }
            }
        }

        Assert.NotEqual(0, callbacks);
        Repository.AssertNone(unguarded);
    }

    [Fact]
    public void No_delegate_is_passed_to_native_code_where_the_guard_is_not_checked() =>
        Repository.AssertNone(
            from file in Repository.Sources("src", ".cs")
            let text = File.ReadAllText(file)
            where
                text.Contains("GetFunctionPointerForDelegate", StringComparison.Ordinal)
                || text.Contains("UnmanagedFunctionPointer", StringComparison.Ordinal)
            select $"{Repository.Relative(file)}: use an UnmanagedCallersOnly method"
        );

    private static bool IsGuarded(MetadataReader metadata, MethodBodyBlock body)
    {
        List<(int Offset, OpCode Code, int Token)> code = Decode(body.GetILReader());

        // A callback that only returns a constant can't throw.
        if (!code.Exists(static instruction => CanThrow(instruction.Code)))
        {
            return true;
        }

        // Inner regions come first, so the last one is the outermost.
        if (
            body.ExceptionRegions is not [.., { Kind: ExceptionRegionKind.Catch } outer]
            || TypeOf(metadata, outer.CatchType) != "Exception"
        )
        {
            return false;
        }

        bool callsGuard = false;
        foreach ((int offset, OpCode instruction, int token) in code)
        {
            bool isInHandler = offset >= outer.HandlerOffset && offset < outer.HandlerOffset + outer.HandlerLength;
            if (
                isInHandler
                && instruction == OpCodes.Call
                && TypeOf(metadata, MetadataTokens.EntityHandle(token)) == "CallbackGuard"
            )
            {
                callsGuard = true;
            }
            else if (CanThrow(instruction) && (isInHandler || offset < outer.TryOffset || offset > outer.HandlerOffset))
            {
                return false;
            }
        }

        return callsGuard;
    }

    private static bool CanThrow(OpCode code) =>
        code.FlowControl is FlowControl.Call or FlowControl.Throw
        || code.OperandType == OperandType.InlineType
        || code.Name!.Contains("ovf", StringComparison.Ordinal)
        || code.Name.Contains("elem", StringComparison.Ordinal)
        || code.Name.StartsWith("div", StringComparison.Ordinal)
        || code.Name.StartsWith("rem", StringComparison.Ordinal);

    internal static List<(int Offset, OpCode Code, int Token)> Decode(BlobReader reader)
    {
        const byte TwoBytePrefix = 0xFE;
        var instructions = new List<(int, OpCode, int)>();
        while (reader.RemainingBytes > 0)
        {
            int offset = reader.Offset;
            int first = reader.ReadByte();
            OpCode code = Instructions[
                unchecked((short)(first == TwoBytePrefix ? (first << 8) | reader.ReadByte() : first))
            ];
            int token = code.OperandType is OperandType.InlineMethod or OperandType.InlineSwitch
                ? reader.ReadInt32()
                : 0;
            reader.Offset += code.OperandType switch
            {
                OperandType.InlineNone or OperandType.InlineMethod => 0,
                OperandType.InlineSwitch => token * sizeof(int),
                OperandType.ShortInlineBrTarget or OperandType.ShortInlineI or OperandType.ShortInlineVar => 1,
                OperandType.InlineVar => sizeof(short),
                OperandType.InlineI8 or OperandType.InlineR => sizeof(long),
                _ => sizeof(int),
            };
            instructions.Add((offset, code, token));
        }

        return instructions;
    }

    // The name of a type, or of the type that declares a method.
    private static string TypeOf(MetadataReader metadata, EntityHandle handle) =>
        handle.Kind switch
        {
            HandleKind.TypeReference => metadata.GetString(metadata.GetTypeReference((TypeReferenceHandle)handle).Name),
            HandleKind.TypeDefinition => metadata.GetString(
                metadata.GetTypeDefinition((TypeDefinitionHandle)handle).Name
            ),
            HandleKind.MemberReference => TypeOf(
                metadata,
                metadata.GetMemberReference((MemberReferenceHandle)handle).Parent
            ),
            HandleKind.MethodDefinition => TypeOf(
                metadata,
                metadata.GetMethodDefinition((MethodDefinitionHandle)handle).GetDeclaringType()
            ),
            _ => "",
        };
}
