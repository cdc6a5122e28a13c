using System.Numerics;

namespace Graft.Sqlite;

/// <summary>Computes a variance or a standard deviation.</summary>
/// <remarks>
/// Like Python's <c>statistics</c> module, sums exactly and rounds once. The result is then the same for any order of
/// the rows, and accurate for large values that are close together.
/// </remarks>
internal sealed class VarianceAggregate(bool isSample, bool isDeviation) : IAggregate
{
    private const int MantissaBits = 52;

    // The bits that are computed before rounding to a double.
    private const int ResultBits = 60;

    // The values are summed as integer multiples of 2 to the power of this exponent, which is never positive.
    private int _exponent;
    private BigInteger _sum;
    private BigInteger _squares;
    private long _count;

    public void Add(FunctionCall call)
    {
        (long mantissa, int exponent) = call.IsInteger(0) ? (call.Integer(0), 0) : Split(call.Number(0));
        if (exponent < _exponent)
        {
            _sum <<= _exponent - exponent;
            _squares <<= 2 * (_exponent - exponent);
            _exponent = exponent;
        }

        BigInteger value = new BigInteger(mantissa) << (exponent - _exponent);
        _sum += value;
        _squares += value * value;
        _count++;
    }

    public void Finish(FunctionCall call)
    {
        BigInteger divisor = new BigInteger(_count) * (isSample ? _count - 1 : _count);
        if (divisor.IsZero)
        {
            return;
        }

        BigInteger dividend = (_count * _squares) - (_sum * _sum);
        int power = isDeviation ? 2 : 1;
        int scale = ResultBits - (int)((dividend.GetBitLength() - divisor.GetBitLength()) / power);
        dividend <<= power * Math.Max(0, scale);
        divisor <<= power * Math.Max(0, -scale);
        BigInteger result = isDeviation ? SquareRoot(dividend / divisor) : dividend / divisor;

        // Setting the last bit of an inexact result makes the conversion round as the exact value would.
        long inexact = BigInteger.Pow(result, power) * divisor == dividend ? 0 : 1;
        call.Return(Math.ScaleB((long)result | inexact, (2 * _exponent / power) - scale));
    }

    private static (long Mantissa, int Exponent) Split(double value)
    {
        if (!double.IsFinite(value))
        {
            throw FunctionCall.Error("expected a finite number");
        }

        int exponent = value == 0 ? 0 : Math.ILogB(value) - MantissaBits;
        return ((long)Math.ScaleB(value, -exponent), exponent);
    }

    // Rounds down. The root has at most two bits more than ResultBits.
    private static BigInteger SquareRoot(BigInteger value)
    {
        var square = (UInt128)value;
        ulong root = 0;
        for (ulong bit = 1UL << (ResultBits + 2); bit != 0; bit >>= 1)
        {
            root |= (UInt128)(root | bit) * (root | bit) <= square ? bit : 0;
        }

        return root;
    }
}
