using System.Reflection.Metadata;
using System.Reflection.Metadata.Ecma335;

namespace Graft.Profile;

/// <summary>Copies a signature from a module, replacing the module's type references with the profile's.</summary>
internal ref struct SignatureCopy(MetadataReader module, BlobReader from, BlobBuilder to, References references)
{
    private BlobReader _from = from;

    internal bool TryMethod()
    {
        SignatureHeader header = _from.ReadSignatureHeader();
        to.WriteByte(header.RawValue);
        if (header.IsGeneric)
        {
            Number();
        }

        int types = Number() + 1;
        return TryTypes(types);
    }

    private bool TryTypes(int count)
    {
        for (int each = 0; each < count; each++)
        {
            if (!TryType())
            {
                return false;
            }
        }

        return true;
    }

    private bool TryType()
    {
        byte code = _from.ReadByte();
        to.WriteByte(code);
        switch ((SignatureTypeCode)code)
        {
            case SignatureTypeCode.Pointer or SignatureTypeCode.ByReference or SignatureTypeCode.SZArray:
                return TryType();
            case (SignatureTypeCode)SignatureTypeKind.Class or (SignatureTypeCode)SignatureTypeKind.ValueType:
                return TryToken();
            case SignatureTypeCode.GenericTypeParameter or SignatureTypeCode.GenericMethodParameter:
                Number();
                return true;
            case SignatureTypeCode.GenericTypeInstance:
                to.WriteByte(_from.ReadByte());
                return TryToken() && TryTypes(Number());
            case SignatureTypeCode.RequiredModifier or SignatureTypeCode.OptionalModifier:
                return TryToken() && TryType();
            case SignatureTypeCode.FunctionPointer:
                return TryMethod();
            default:
                return code <= (byte)SignatureTypeCode.String
                    || (SignatureTypeCode)code
                        is SignatureTypeCode.IntPtr
                            or SignatureTypeCode.UIntPtr
                            or SignatureTypeCode.Object
                            or SignatureTypeCode.TypedReference;
        }
    }

    private int Number()
    {
        int number = _from.ReadCompressedInteger();
        to.WriteCompressedInteger(number);
        return number;
    }

    private bool TryToken()
    {
        EntityHandle type = _from.ReadTypeHandle();
        if (type.Kind == HandleKind.TypeSpecification)
        {
            return false;
        }

        to.WriteCompressedInteger(
            CodedIndex.TypeDefOrRefOrSpec(
                type.Kind == HandleKind.TypeDefinition
                    ? references.Type(module, (TypeDefinitionHandle)type)
                    : references.Type(module, (TypeReferenceHandle)type)
            )
        );
        return true;
    }
}
