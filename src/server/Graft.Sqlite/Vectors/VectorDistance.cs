using System.Buffers;
using System.Numerics;
using System.Numerics.Tensors;

namespace Graft.Sqlite;

/// <summary>Computes the distance between two vectors with SIMD instructions.</summary>
internal static class VectorDistance
{
    // Below this sum of squares, 32-bit products may have underflowed.
    private const double SmallestSum = 1e-30;

    /// <summary>Returns the distance, rounded to a 32-bit float as in libSQL.</summary>
    /// <param name="left">A vector.</param>
    /// <param name="right">A vector of the same type and dimensions.</param>
    /// <param name="isEuclidean">Whether to compute the Euclidean distance instead of the cosine distance.</param>
    /// <param name="isPortable">
    /// Whether the result must be the same on every processor. The leader compares the results of an interactive
    /// transaction with those on the client's node, but the sums of <see cref="TensorPrimitives"/> depend on the width
    /// of the SIMD registers.
    /// </param>
    /// <returns>NaN, which SQLite converts to NULL, for the cosine distance to a vector of zeros.</returns>
    /// <exception cref="SqliteException">The vectors can't be compared, or an element isn't finite.</exception>
    internal static float Between(VectorBlob left, VectorBlob right, bool isEuclidean, bool isPortable)
    {
        if (left.Type != right.Type)
        {
            throw VectorErrors.Of(
                $"vector_distance: vectors must have the same type: {(int)left.Type} != {(int)right.Type} "
                    + $"({VectorErrors.Describe(left.Type)}, and {VectorErrors.Describe(right.Type)})"
            );
        }

        if (left.Dimensions != right.Dimensions)
        {
            throw VectorErrors.Of(
                $"vector_distance: vectors must have the same length: {left.Dimensions} != {right.Dimensions}"
            );
        }

        if (left.Type == VectorType.Bit)
        {
            int bytes = (left.Dimensions + 7) / 8;
            return isEuclidean
                ? throw VectorErrors.Of("vector_distance: l2 distance is not supported for 1-bit vectors")
                : TensorPrimitives.HammingBitDistance(left.Bytes[..bytes], right.Bytes[..bytes]);
        }

        (double distance, bool isAccurate) = left.Type switch
        {
            VectorType.Float32 => Compute(left.As<float>(), right.As<float>(), isEuclidean, isPortable),
            VectorType.Float64 => Compute(left.As<double>(), right.As<double>(), isEuclidean, isPortable),
            _ => ComputeWidened(left, right, isEuclidean, isPortable),
        };

        // NaN propagates through the sums, so the elements need a check only now.
        return (float)(
            isAccurate
                ? distance
                : Compute<double>(left.ToDoubles(), right.ToDoubles(), isEuclidean, isPortable).Distance
        );
    }

    private static (double Distance, bool IsAccurate) ComputeWidened(
        VectorBlob left,
        VectorBlob right,
        bool isEuclidean,
        bool isPortable
    )
    {
        float[] buffer = ArrayPool<float>.Shared.Rent(2 * left.Dimensions);
        (double, bool) result = Compute(
            left.ToSingles(buffer),
            right.ToSingles(buffer.AsSpan(left.Dimensions)),
            isEuclidean,
            isPortable
        );
        ArrayPool<float>.Shared.Return(buffer);
        return result;
    }

    private static (double Distance, bool IsAccurate) Compute<T>(
        ReadOnlySpan<T> left,
        ReadOnlySpan<T> right,
        bool isEuclidean,
        bool isPortable
    )
        where T : struct, IFloatingPointIeee754<T>
    {
        if (isEuclidean)
        {
            T[] buffer = ArrayPool<T>.Shared.Rent(left.Length);
            Span<T> differences = buffer.AsSpan(0, left.Length);
            TensorPrimitives.Subtract(left, right, differences);
            double sum = Dot<T>(differences, differences, isPortable);
            ArrayPool<T>.Shared.Return(buffer);
            return (Math.Sqrt(sum), IsAccurate(sum));
        }

        double leftSum = Dot(left, left, isPortable);
        double rightSum = Dot(right, right, isPortable);
        return (
            1 - (Dot(left, right, isPortable) / Math.Sqrt(leftSum * rightSum)),
            IsAccurate(leftSum) && IsAccurate(rightSum)
        );
    }

    private static bool IsAccurate(double sumOfSquares) => sumOfSquares is > SmallestSum and < float.MaxValue;

    private static double Dot<T>(ReadOnlySpan<T> left, ReadOnlySpan<T> right, bool isPortable)
        where T : struct, IFloatingPointIeee754<T>
    {
        if (!isPortable || left.IsEmpty)
        {
            return double.CreateTruncating(TensorPrimitives.Dot(left, right));
        }

        // Pairwise summation. Element-wise operations round in the same way on every processor.
        T[] buffer = ArrayPool<T>.Shared.Rent(left.Length);
        Span<T> terms = buffer.AsSpan(0, left.Length);
        TensorPrimitives.Multiply(left, right, terms);
        while (terms.Length > 1)
        {
            int half = terms.Length / 2;
            TensorPrimitives.Add<T>(terms[..half], terms[^half..], terms[..half]);
            terms = terms[..^half];
        }

        double sum = double.CreateTruncating(terms[0]);
        ArrayPool<T>.Shared.Return(buffer);
        return sum;
    }
}
