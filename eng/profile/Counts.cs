using System.Buffers.Binary;
using System.Reflection.Metadata;
using System.Reflection.Metadata.Ecma335;

namespace Graft.Profile;

/// <summary>
/// Decodes a method's instrumentation data. The runtime encodes each value as the difference from the previous value of
/// the same kind.
/// </summary>
internal sealed class Counts(byte[] data)
{
    private int _at;

    internal void CopyTo(InstructionEncoder il, Func<ulong, EntityHandle> type, Func<ulong, EntityHandle> method)
    {
        // The schema header: the IL offset, the instrumentation kind, the number of values that follow, and a field
        // whose meaning depends on the kind.
        var header = new long[4];
        long number = 0,
            lastType = 0,
            lastMethod = 0;
        while (true)
        {
            long changed = Next();
            for (int field = 0; field < header.Length; field++)
            {
                header[field] += (changed & (1 << field)) != 0 ? Next() : 0;
            }

            if (header[1] == 0)
            {
                return;
            }

            Number(il, 0b1111);
            Array.ForEach(header, each => Number(il, each));
            for (long left = (header[1] & 0xF) == 0 ? 0 : header[2]; left > 0; left--)
            {
                switch (header[1] & 0xF)
                {
                    case 3:
                        Handle(il, lastType += Next(), type);
                        break;
                    case 4:
                        Handle(il, lastMethod += Next(), method);
                        break;
                    default:
                        Number(il, number += Next());
                        break;
                }
            }
        }
    }

    /// <summary>
    /// Emits a type or method token. A type or method that cannot be resolved is emitted as a small integer.
    /// </summary>
    private static void Handle(InstructionEncoder il, long id, Func<ulong, EntityHandle> find)
    {
        EntityHandle found = id == 0 ? default : find((ulong)id);
        if (found.IsNil)
        {
            Number(il, id == 0 ? 0 : 1 + ((id >> 4) & 15));
            return;
        }

        il.OpCode(ILOpCode.Ldtoken);
        il.Token(found);
    }

    private static void Number(InstructionEncoder il, long number)
    {
        if (number is >= int.MinValue and <= int.MaxValue)
        {
            il.LoadConstantI4((int)number);
        }
        else
        {
            il.LoadConstantI8(number);
        }
    }

    private long Next()
    {
        byte first = data[_at++];
        switch (first)
        {
            case < 0x80:
                return (first & 1) == 0 ? first >> 1 : (first >> 1) - 0x40;
            case < 0xC0:
                int two = ((first & 0x3F) << 8) | data[_at++];
                return (two & 1) == 0 ? two >> 1 : (two >> 1) - 0x2000;
            case 0xC1:
                _at += sizeof(long);
                return BinaryPrimitives.ReadInt64BigEndian(data.AsSpan(_at - sizeof(long)));
            default:
                _at += sizeof(int);
                return BinaryPrimitives.ReadInt32BigEndian(data.AsSpan(_at - sizeof(int)));
        }
    }
}
